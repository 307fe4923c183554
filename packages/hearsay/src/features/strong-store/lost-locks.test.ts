import { describe, expect, it } from 'vitest'
import { put, write } from '../../../../../test/support/strong-store-contract.ts'
import { embeddedStore } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import type { StrongStore } from './api.ts'

const plugins = [embeddedStore({ server: 'server' })] as const

async function lock(store: StrongStore, ttlMs = 40_000): Promise<boolean> {
  const { id } = await store.grantLease(ttlMs)
  const guards = [{ key: 'lock', createRevision: 0 }]
  return (await store.transact({ guards, operations: [put('lock', '', id)] })).succeeded
}

async function createCluster(dataDir?: string) {
  const net = virtualNetwork()
  const holder = await net.createNode({ name: 'holder', plugins })
  const other = await net.createNode({ name: 'other', join: 'holder', plugins })
  await net.advance(60_000)
  let server = await net.createNode({ name: 'server', join: ['holder', 'other'], dataDir, plugins })
  await net.advance(1000)
  const restart = async (): Promise<StrongStore> => {
    net.crash(server)
    server = await net.restart(server)
    return server.strongStore
  }
  const expectRefusal = (call: Promise<unknown>) =>
    expect(net.settle(call)).rejects.toMatchObject({
      code: 'ERR_UNAVAILABLE',
      message: expect.stringContaining('grants no lock'),
    })
  return { net, server, holder, other, restart, expectRefusal }
}

describe('an embedded store without a disk', () => {
  it('grants a lock at once after its first start', async () => {
    const { net, holder } = await createCluster()
    expect(await net.settle(lock(holder.strongStore), 200)).toBe(true)
  })

  it.each([1, 2])('grants no lock after %i restarts until the lost ones have expired', async (restarts) => {
    const { net, holder, other, restart, expectRefusal } = await createCluster()
    await net.settle(lock(holder.strongStore))
    if (restarts === 2) await net.settle(write(await restart(), put('key')))
    const store = await restart()
    await expectRefusal(lock(store))
    await net.settle(write(holder.strongStore, put('key')))
    await net.advance(28_000)
    await expectRefusal(lock(other.strongStore))
    await net.advance(3000)
    expect(await net.settle(lock(other.strongStore), 200)).toBe(true)
  })

  it('waits for a holder that it cannot reach', async () => {
    const { net, holder, other, restart, expectRefusal } = await createCluster()
    await net.settle(lock(holder.strongStore))
    await net.settle(other.strongStore.read({ key: 'lock' }))
    net.crash(holder)
    const store = await restart()
    await net.advance(30_000)
    await expectRefusal(lock(store))
  })

  it("delays a Consul session's lock, but does not wait for a lease that holds no lock", async () => {
    const { net, holder, restart, expectRefusal } = await createCluster()
    const { id } = await net.settle(holder.strongStore.grantLease(3_600_000))
    await net.settle(write(holder.strongStore, put('cached', '', id)))
    const store = await restart()
    await expectRefusal(write(store, put('consul/held/session/key')))
    await net.advance(11_000)
    await net.settle(write(store, put('consul/held/session/key')), 200)
  })
})

it('an embedded store with a disk answers a request for a lock at once after a restart', async () => {
  const { net, holder, restart } = await createCluster('/data')
  await net.settle(lock(holder.strongStore))
  expect(await net.settle(lock(await restart()), 1000)).toBe(false)
})
