import { describe, expect, it } from 'vitest'
import { SlowStorage } from '../../../../../test/support/slow-storage.ts'
import { list, put, STRONG_STORE_CONTRACT, take, write } from '../../../../../test/support/strong-store-contract.ts'
import { embeddedStore } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import type { EmbeddedStoreOptions } from './embedded.ts'

async function createCluster(options: Partial<EmbeddedStoreOptions> = { path: '/strong' }) {
  const net = virtualNetwork()
  const plugins = [embeddedStore({ server: 'server', ...options })] as const
  const server = await net.createNode({ name: 'server', plugins })
  const client = await net.createNode({ name: 'client', join: ['server'], plugins })
  await net.advance(1000)
  const restart = () => net.restart(server, { join: ['client'] })
  return { net, server, client, store: client.strongStore, restart }
}

describe('the embedded store', () => {
  it.each(Object.entries(STRONG_STORE_CONTRACT))('%s', async (_, test) => {
    const { net, server, store } = await createCluster()
    await net.settle(test({ a: store, b: server.strongStore, now: () => net.now, sleep: (ms) => net.sleep(ms) }))
  })

  it('neither acknowledges nor shows a write before it is durable', async () => {
    const net = virtualNetwork()
    const storage = new SlowStorage()
    const plugin = embeddedStore({ server: 'server', path: '/strong' })
    const setup: typeof plugin.setup = (context) => {
      context.host.openStorage = async () => storage
      return plugin.setup(context)
    }
    const { strongStore: store } = await net.createNode({ name: 'server', plugins: [{ ...plugin, setup }] })
    storage.flush()
    const afterRevision = (await net.settle(store.read({ key: 'key' }))).revision
    const calls = [write(store, put('key')), list(store), take(store.watch({ key: 'key' }, { afterRevision }), 1)]
    await expect(net.settle(Promise.race(calls), 500)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    storage.flush()
    expect(await net.settle(Promise.all(calls))).toEqual([afterRevision + 1, ['key='], ['key=']])
  })

  // regression: embedded-store-serves-a-damaged-value
  it('refuses to start with a damaged value', async () => {
    const net = virtualNetwork()
    const plugins = [embeddedStore({ server: 'server', path: '/strong' })] as const
    const server = await net.createNode({ name: 'server', plugins })
    await net.settle(write(server.strongStore, put('key', '~~~~')))
    await server.close()
    const storage = await net
      .disk(server)
      .mount()
      .openStorage('/strong', () => {})
    const [[key, record] = ['', new Uint8Array()]] = storage.entries('entry/')
    await new Promise<void>((resolve) => storage.write([[key, record.with(record.indexOf(0x7e), 0x7c)]], resolve))
    await storage.close?.()
    await expect(net.restart(server)).rejects.toMatchObject({ code: 'ERR_CORRUPT' })
  })

  it('restores its entries after a power cut', async () => {
    const { net, server, store, restart } = await createCluster()
    await net.settle(write(store, put('k'.repeat(4096), 'long'), put('deleted'), put('b', '1'), put('a', '2')))
    await net.settle(write(store, { type: 'delete', key: 'deleted' }, put('a', '3')))
    const { entries } = await net.settle(store.read({ prefix: '' }))
    net.cutPower(server)
    expect((await net.settle((await restart()).strongStore.read({ prefix: '' }))).entries).toEqual(entries)
  })

  it.each([
    { path: '/strong', jumpMs: -3_600_000 },
    { path: undefined, jumpMs: 0 },
  ])('has higher revisions after a restart (%o)', async ({ path, jumpMs }) => {
    const { net, server, store, restart } = await createCluster({ path })
    const before = await net.settle(write(store, put('key')))
    const watch = store.watch({ key: 'key' }, { afterRevision: before })
    net.jumpClock(server, jumpMs)
    await restart()
    await net.advance(2000)
    expect(await net.settle(write(store, put('key', 'new')))).toBeGreaterThan(before)
    if (path === undefined) await expect(net.settle(watch.next())).rejects.toMatchObject({ code: 'ERR_COMPACTED' })
    else expect(await net.settle(take(watch, 1))).toEqual(['key=new'])
  })

  it.each(['restart', 'pause'])('expires a lease late, not early, after a %s', async (fault) => {
    const { net, server, store, restart } = await createCluster()
    const { id } = await net.settle(store.grantLease(10_000))
    await net.settle(write(store, put('key', '', id)))
    await net.advance(5000)
    await net.settle(store.renewLease(id))
    if (fault === 'pause') net.block(server, 12_000)
    else await restart()
    await net.advance(fault === 'pause' ? 15_000 : 9000)
    expect(await net.settle(list(store))).toEqual(['key='])
    await net.advance(11_000)
    expect(await net.settle(list(store))).toEqual([])
  })

  it('distinguishes a write that was not applied from one that may have been, and sends neither twice', async () => {
    const { net, server, client, store } = await createCluster()
    const before = await net.settle(write(store, put('key')))
    const { handled } = server.stats().rpc
    const lost = write(store, put('key', 'once'))
    lost.catch(() => {})
    await net.until(() => server.stats().rpc.handled > handled, 1000, 0.05)
    net.resetConnections(client)
    await expect(net.settle(lost)).rejects.toMatchObject({ code: 'ERR_OUTCOME_UNKNOWN' })
    expect((await net.settle(store.read({ key: 'key' }))).revision).toBe(before + 1)
    net.crash(server)
    await net.until(() => client.member('server')?.status === 'failed')
    await expect(net.settle(write(store, put('key')))).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })

  it('acknowledges nothing while its disk is full, says so, and recovers', async () => {
    const { net, server, store } = await createCluster()
    const warnings: string[] = []
    server.on('warning', ({ message }) => warnings.push(message))
    const free = net.disk(server).fill()
    await expect(net.settle(write(store, put('key', 'value')))).rejects.toMatchObject({ code: 'ERR_OUTCOME_UNKNOWN' })
    await expect(net.settle(list(store))).rejects.toThrow(/cannot write to its disk/)
    expect(warnings).toEqual([expect.stringContaining('cannot write to its disk')])
    expect(server.findings()).toMatchObject([{ code: 'ERR_DISK_FULL' }])
    free()
    await net.advance(5000)
    await net.settle(write(store, put('later', 'value')))
    expect(server.findings()).toEqual([])
    net.cutPower(server)
    expect(await net.settle(list((await net.restart(server)).strongStore))).toEqual(['key=value', 'later=value'])
  })

  it('bounds its data and its history, but keeps an idle watch', async () => {
    const { net, store } = await createCluster({ maxBytes: 1_000_000 })
    const large = 'x'.repeat(600_000)
    const afterRevision = await net.settle(write(store, put('a', large)))
    const idle = take(store.watch({ key: 'idle' }, { afterRevision }), 1)
    await expect(net.settle(write(store, put('b', large)))).rejects.toMatchObject({ code: 'ERR_STORE_FULL' })
    for (let i = 0; i < 8; i++) await net.settle(write(store, put('a', large)))
    const late = store.watch({ key: 'a' }, { afterRevision }).next()
    await expect(net.settle(late)).rejects.toMatchObject({ code: 'ERR_COMPACTED' })
    await net.advance(25_000)
    await net.settle(write(store, put('idle')))
    expect(await net.settle(idle)).toEqual(['idle='])
  })

  it('does not let watches delay its leave', async () => {
    const { net, server, store } = await createCluster()
    void store.watch({ key: 'key' }, { afterRevision: await net.settle(write(store, put('key'))) }).next()
    await net.advance(100)
    expect(await net.settle(server.leave(), 3500)).toEqual({ unconfirmed: [] })
  })
})
