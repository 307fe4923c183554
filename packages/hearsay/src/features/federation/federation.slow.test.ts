import { describe, expect, test } from 'vitest'
import {
  collect,
  createDatacenters,
  type DatacenterOptions,
  type FederatedNode,
  type VirtualDatacenter,
  type VirtualGateway,
} from '../../../../../test/features/federation/virtual-datacenters.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { catalog } from '../catalog/index.ts'
import { BUILT_IN } from '../rpc/index.ts'
import { decodeText } from '../../plugin-api/codec.ts'
import type { FederatedInstances } from './api.ts'
import { federation } from './index.ts'
import { CALL, METHODS, OUTCOME } from './wire.ts'

/** The farthest datacenter from `home` has the first name, so that an order by name is wrong. */
const POSITIONS_MS: Readonly<Record<string, number>> = { home: 0, near: 10, far: 60 }

async function start(sizes: Partial<Record<'home' | 'near' | 'far', number>> = {}, options: DatacenterOptions = {}) {
  const regionLatencyMs = (a: string, b: string): number => Math.abs((POSITIONS_MS[a] ?? 0) - (POSITIONS_MS[b] ?? 0))
  const net = virtualNetwork({ regionLatencyMs })
  const datacenters = await createDatacenters(net, { home: 1, near: 1, far: 1, ...sizes }, options)
  await net.advance(3000)
  const isolate = ({ nodes }: VirtualDatacenter) =>
    net.partition(
      nodes(),
      net.nodes.filter((node) => !nodes().includes(node)),
    )
  const freeze = ({ lan, wan }: VirtualGateway): void => [lan, wan].forEach((node) => net.pause(node))
  return { net, ...datacenters, asker: datacenters.home.member.federation, isolate, freeze }
}

function summary(found: FederatedInstances | undefined): string {
  return `${found?.datacenter}:${found?.instances.map(({ id }) => id).join()}`
}

function wanBytes({ gateways }: VirtualDatacenter): number {
  return gateways[0].wan.stats().bytesSent
}

describe('discovery', () => {
  test('a member that is not a gateway lists the datacenters by round-trip time', async () => {
    const { net, asker } = await start()
    const listed = await net.settle(asker.datacenters())
    expect(listed.map(({ name, state, isLocal, gateways }) => [name, state, isLocal, gateways])).toEqual([
      ['home', 'current', true, ['wan-0.home']],
      ['near', 'current', false, ['wan-0.near']],
      ['far', 'current', false, ['wan-0.far']],
    ])
    expect(listed[2]?.rttMs).toBeGreaterThan(119)
    expect(listed[2]?.rttMs).toBeLessThan(130)
  })

  test('an instance arrives with its node, and an unknown name is an error', async () => {
    const { net, asker, far } = await start()
    far.member.catalog.register({ name: 'Orders', port: 80, tags: ['v2'], checks: [{ id: 'c', status: 'warning' }] })
    await net.advance(1000)
    const discover = (name: string, query = {}) => net.settle(asker.discover(name, { datacenter: 'far', ...query }))
    expect((await discover('orders')).instances).toMatchObject([
      { name: 'Orders', port: 80, status: 'warning', node: { name: 'far-member', datacenter: 'far' } },
    ])
    expect((await discover('orders', { passing: true })).instances).toEqual([])
    expect((await discover('orders', { tags: ['v1'] })).instances).toEqual([])
    expect(await discover('other')).toMatchObject({ instances: [], unavailable: [] })
    await expect(discover('orders', { datacenter: 'mars' })).rejects.toMatchObject({ code: 'ERR_NO_SUCH_DATACENTER' })
  })

  test('a watch prefers local instances, fails over by round-trip time, and comes back', async () => {
    const { net, asker, home, near, far } = await start()
    for (const { member, name } of [home, near, far]) member.catalog.register({ name: 'api', id: name })
    const seen = collect(asker.watch('api'))
    const steps = [
      () => home.member.catalog.setStatus('home', 'critical'),
      () => near.member.catalog.deregister('near'),
      () => net.crash(far.member),
      () => home.member.catalog.setStatus('home', 'passing'),
    ]
    await net.advance(1000)
    for (const [i, step] of steps.entries()) {
      step()
      await net.until(() => seen.length === i + 2)
    }
    expect(seen.map(summary)).toEqual(['home:home', 'near:near', 'far:far', 'home:', 'home:home'])
  })

  test('failover can be limited or ordered, and prefers a current datacenter to a stale one', async () => {
    const { net, asker, near, far, isolate } = await start()
    for (const { member, name } of [near, far]) member.catalog.register({ name: 'api', id: name, replicate: true })
    far.member.catalog.register({ name: 'rare' })
    await net.advance(1000)
    const discover = async (name: string, query = {}) => summary(await net.settle(asker.discover(name, query)))
    expect(await discover('rare', { failover: 1 })).toBe('home:')
    expect(await discover('api', { failover: 0 })).toBe('home:')
    expect(await discover('api', { failover: ['far', 'near'] })).toBe('far:far')
    expect(await discover('api')).toBe('near:near')
    isolate(near)
    await net.advance(16_000)
    expect(await discover('api')).toBe('far:far')
    expect(await discover('api', { failover: 1 })).toBe('near:near')
    await expect(discover('missing')).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })

  test('only replicated services are copied unasked, and a copy that no node uses is dropped', async () => {
    const { net, asker, home, far } = await start()
    const before = wanBytes(far)
    far.member.catalog.register({ name: 'large', tags: randomTexts(100) })
    await net.advance(3000)
    expect(wanBytes(far) - before).toBeLessThan(3000)
    await net.settle(asker.discover('large', { datacenter: 'far' }))
    expect(await net.settle(asker.replica('far', 'large'))).toBeUndefined()
    const copies = (): number[] => [home.member, home.gateways[0].lan].map((node) => node.stats().federation.copies)
    expect(copies()).toEqual([2, 3])
    await net.until(() => copies().join() === '0,2', 130_000, 1000)
  })

  test('a large catalog arrives in chunks but all at once, and then only changes are sent', async () => {
    const { net, home, far } = await start()
    const register = (i: number, port = 1): void =>
      far.member.catalog.register({ name: 'big', id: `big-${i}`, port, tags: randomTexts(20), replicate: true })
    for (let i = 0; i < 300; i++) register(i)
    await net.until(() => far.gateways[0].lan.catalog.view.instances('big').length === 300)
    const seen = collect(home.member.federation.watch('big', { datacenter: 'far' }))
    await net.advance(3000)
    expect(seen.map(({ instances }) => instances.length)).toEqual([300])
    const before = wanBytes(far)
    register(7, 2)
    await net.until(() => seen.length === 2)
    expect(wanBytes(far) - before).toBeLessThan(5000)
  })

  test('a follower that has missed more deletions than a gateway remembers gets a full copy', async () => {
    const { net, asker, far } = await start()
    const { lan } = far.gateways[0]
    const services = Array.from({ length: 4200 }, (_, i) => ({ name: 'many', id: `many-${i}`, replicate: true }))
    const list = (count: number): void =>
      lan.catalog.registerNode(
        { name: 'rack', address: '10.0.0.1', services: services.slice(-count) },
        { gossip: false },
      )
    list(4200)
    const seen = collect(asker.watch('many', { datacenter: 'far' }))
    await net.until(() => seen.at(-1)?.instances.length === 4200)
    list(1)
    await net.until(() => seen.at(-1)?.instances.length === 1, 3000)
  })

  test('a service that stops being replicated does not appear to be empty', async () => {
    const { net, asker, far } = await start()
    far.member.catalog.register({ name: 'api', replicate: true })
    await net.advance(1000)
    const seen = collect(asker.watch('api', { datacenter: 'far' }))
    await net.advance(1000)
    far.member.catalog.register({ name: 'api' })
    await net.advance(3000)
    expect(seen.map(({ instances }) => instances.map(({ replicate }) => replicate))).toEqual([[true], [false]])
  })

  test('without a gateway, only the local datacenter is known', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ plugins: [federation()] })
    expect(await net.settle(node.federation.datacenters())).toMatchObject([{ name: 'dc1' }])
    expect(summary(await net.settle(node.federation.discover('api')))).toBe('dc1:')
    const remote = node.federation.discover('api', { datacenter: 'dc2' })
    await expect(net.settle(remote)).rejects.toMatchObject({ code: 'ERR_NO_SUCH_DATACENTER' })
    await net.until(() => node.stats().federation.copies === 0, 3000)
    const watch = node.federation.watch('api', { datacenter: 'dc2' }).next()
    await node.close()
    expect(await watch).toMatchObject({ done: true })
  })
})

describe('a datacenter that disappears', () => {
  test('its imports show their age, expire, and come back', async () => {
    const { net, asker, home, far, isolate } = await start({}, { expireAfterMs: 40_000 })
    far.member.catalog.register({ name: 'api', replicate: true })
    await net.advance(1000)
    const imports = collect(asker.imports())
    const watched = collect(asker.watch('api', { datacenter: 'far' }))
    const latest = (): string => `${imports.at(-1)?.[0]?.state} ${imports.at(-1)?.[0]?.services?.size}`
    await net.until(() => latest() === 'current 1')
    const heal = isolate(far)
    await net.advance(25_000)
    expect(latest()).toBe('stale 1')
    const { ageMs, instances } = await net.settle(
      home.gateways[0].lan.federation.discover('api', { datacenter: 'far' }),
    )
    expect([instances.length, ageMs >= 25_000, ageMs < 31_000]).toEqual([1, true, true])
    expect(home.gateways[0].lan.findings()).toMatchObject([{ code: 'ERR_UNREACHABLE' }])
    await net.advance(16_000)
    expect(latest()).toBe('expired 0')
    expect(watched.at(-1)).toMatchObject({ instances: [], unavailable: ['far'] })
    await expect(net.settle(asker.discover('api', { datacenter: 'far' }))).rejects.toMatchObject({
      code: 'ERR_UNAVAILABLE',
    })
    heal()
    await net.until(() => latest() === 'current 1' && watched.at(-1)?.instances.length === 1, 90_000, 100)
  })

  test('an importer that starts meanwhile gets the other datacenters, and nothing empty for that one', async () => {
    const { net, home, near, far, isolate } = await start()
    for (const { member } of [near, far]) member.catalog.register({ name: 'api', replicate: true })
    isolate(far)
    await home.restart(home.gateways[0])
    const imports = collect(home.gateways[0].lan.federation.imports())
    await net.advance(10_000)
    expect(imports.at(-1)?.map(({ name, state, services }) => [name, state, services?.size])).toEqual([
      ['far', 'syncing', undefined],
      ['near', 'current', 1],
    ])
    expect(imports.flat().filter(({ services }) => services?.size === 0)).toEqual([])
  })
})

describe('a gateway that restarts', () => {
  test.each([
    ['importing', 'home', undefined],
    ['exporting', 'far', undefined],
    ['exporting, seedless', 'far', []],
  ] as const)('%s: no service appears to be gone', async (_, side, join) => {
    const federated = await start()
    const { net, asker, far } = federated
    far.member.catalog.register({ name: 'replicated', replicate: true })
    far.member.catalog.register({ name: 'fetched' })
    await net.advance(1000)
    const imports = collect(asker.imports())
    const watches = [collect(asker.watch('replicated')), collect(asker.watch('fetched'))]
    await net.advance(3000)
    const [gateway] = federated[side].gateways
    for (const node of [gateway.lan, gateway.wan]) net.crash(node)
    await net.advance(12_000)
    // The gateway reaches one of its two pools much later than the other.
    const heal = side === 'far' ? net.partition([gateway.lan], [far.member]) : net.partition([gateway.wan], far.nodes())
    await federated[side].restart(gateway, join)
    await net.advance(15_000)
    heal()
    for (const name of ['replicated', 'fetched'])
      far.member.catalog.register({ name, port: 2, replicate: name !== 'fetched' })
    await net.until(() => watches.every((seen) => seen.at(-1)?.instances[0]?.port === 2), 90_000, 100)
    expect(new Set(watches.flat().map(summary))).toEqual(new Set(['far:replicated', 'far:fetched']))
    const sizes = imports.map((all) => all.find(({ name }) => name === 'far')?.services?.size)
    expect(new Set(sizes.slice(sizes.indexOf(1)))).toEqual(new Set([1]))
  })

  test.each([0, 20_000, 400_000])('with all others, after %i ms: no service appears to be gone', async (downMs) => {
    const { net, asker, home, far } = await start()
    far.member.catalog.register({ name: 'web', replicate: true })
    await net.advance(3000)
    for (const { gateways } of [home, far]) for (const node of [gateways[0].lan, gateways[0].wan]) net.crash(node)
    await net.advance(downMs)
    for (const one of [home, far]) await one.restart(one.gateways[0], [])
    const seen = [asker, home.gateways[0].lan.federation].map((one) => collect(one.watch('web', { datacenter: 'far' })))
    await net.advance(60_000)
    const served = seen.flat().filter(({ unavailable }) => unavailable.length === 0)
    expect(new Set(served.map(summary))).toEqual(new Set(['far:web']))
  })

  /** Restarts both gateways of `far` with each other as seeds, while the member that has its services is unreachable. */
  async function restartBoth(options: DatacenterOptions = {}) {
    const { net, asker, far } = await start({ far: 2 }, options)
    far.member.catalog.register({ name: 'replicated', replicate: true })
    far.member.catalog.register({ name: 'fetched' })
    await net.advance(1000)
    const watches = [collect(asker.watch('replicated')), collect(asker.watch('fetched'))]
    await net.advance(3000)
    for (const { lan, wan } of far.gateways) for (const node of [lan, wan]) net.crash(node)
    await net.advance(8000)
    const heal = net.partition(
      far.gateways.map(({ lan }) => lan),
      [far.member],
    )
    const seeds = far.gateways.map(({ lan }) => lan.name)
    for (const gateway of far.gateways) {
      await far.restart(gateway, seeds)
      gateway.lan.federation.handle('count', () => String(gateway.lan.catalog.view.instances('fetched').length))
    }
    const count = () => net.settle(asker.request('far', 'count').then(decodeText, ({ code }) => code))
    await net.advance(15_000)
    return { net, far, watches, heal, count }
  }

  test('gateways that find only each other serve nothing until an earlier member is back', async () => {
    const { net, far, watches, heal, count } = await restartBoth()
    expect(far.gateways.map(({ lan }) => lan.stats().liveMembers)).toEqual([2, 2])
    expect(await count()).toBe('ERR_NOT_CAUGHT_UP')
    heal()
    await net.settle(far.member.join(far.gateways[0].lan.address))
    await net.advance(5000)
    expect(await count()).toBe('1')
    expect(new Set(watches.flat().map(summary))).toEqual(new Set(['far:replicated', 'far:fetched']))
  })

  test('gateways that no earlier member finds serve what they have only once the copies have expired', async () => {
    const { net, watches, count } = await restartBoth({ expireAfterMs: 90_000 })
    await net.advance(50_000)
    expect(await count()).toBe('ERR_NOT_CAUGHT_UP')
    expect(watches.map((seen) => summary(seen.at(-1)))).toEqual(['far:replicated', 'far:fetched'])
    await net.advance(26_000)
    expect(await count()).toBe('0')
  })

  test.each([false, true])('gateways name the members that they wait for, until removed (prune: %s)', async (prune) => {
    const { net, far, count } = await restartBoth()
    const findings = () => far.gateways.flatMap(({ lan }) => lan.findings().map(({ message }) => message))
    expect(await count()).toBe('ERR_NOT_CAUGHT_UP')
    expect(findings().join()).toContain('waits for far-member')
    await expect(far.gateways[0].lan.remove('far-member')).rejects.toMatchObject({ code: 'ERR_NO_SUCH_MEMBER' })
    await net.settle(far.gateways[0].lan.remove('far-member', { force: true, prune }))
    expect(await count()).toBe('0')
    expect(findings()).toEqual([])
  })

  test('gateways also name a member that their snapshot lists as failed', async () => {
    const { net, far, count } = await restartBoth({ snapshot: true })
    const [{ lan }] = far.gateways
    const findings = () => far.gateways.flatMap((gateway) => gateway.lan.findings().map(({ message }) => message))
    await net.advance(30_000)
    expect(lan.member('far-member')?.status).toBe('failed')
    expect(await count()).toBe('ERR_NOT_CAUGHT_UP')
    expect(findings().join()).toContain('waits for far-member')
    await net.settle(lan.remove('far-member', { force: true }))
    expect(await count()).toBe('0')
    expect(findings()).toEqual([])
  })

  test.each(['restarts', 'stays down'])(
    'a datacenter that has restarted serves within seconds if a member %s',
    async (fate) => {
      const { net, asker, far } = await start()
      await net.advance(6000)
      net.crash(far.member)
      await far.restart(far.gateways[0], [])
      if (fate === 'restarts') await net.restart(far.member)
      far.gateways[0].lan.federation.handle('echo', (payload) => payload)
      await net.advance(6000)
      expect(decodeText(await net.settle(asker.request('far', 'echo', 'hello')))).toBe('hello')
    },
  )

  test.each([1, 2])(
    '%i new gateways that cannot reach their WAN seed report no datacenter as absent',
    async (count) => {
      const { net, far } = await start()
      far.member.catalog.register({ name: 'api' })
      const others = [...net.nodes]
      const gateways: FederatedNode[] = []
      for (let i = 0; i < count; i++) {
        const join = i === 0 ? far.gateways[0].wan.name : 'wan.new0'
        const wan = await net.createNode({ name: `wan.new${i}`, profile: 'wan', label: 'wan', join })
        gateways.push(await net.createNode({ plugins: [catalog({ datacenter: `new${i}` }), federation({ wan })] }))
        net.partition([wan], others)
      }
      const [gateway] = gateways as [FederatedNode]
      await net.advance(25_000)
      const codeOf = (call: Promise<unknown>) => net.settle(call.catch(({ code }) => code))
      expect(await codeOf(gateway.federation.datacenters())).toBe('ERR_NOT_CAUGHT_UP')
      expect(await codeOf(gateway.federation.discover('api'))).toBe('ERR_UNAVAILABLE')
      expect(await codeOf(gateway.federation.request('far', 'echo'))).toBe('ERR_NOT_CAUGHT_UP')
      expect(gateway.findings().map(({ code }) => code)).toContain('ERR_NO_SEED')
      net.heal()
      await net.advance(10_000)
      expect(summary(await net.settle(gateway.federation.discover('api')))).toBe('far:api')
    },
  )

  test('a gateway that joins an earlier member serves at once', async () => {
    const { net, asker, far } = await start()
    await net.advance(5000)
    await far.restart(far.gateways[0])
    far.gateways[0].lan.federation.handle('echo', (payload) => payload)
    await net.advance(1500)
    expect(decodeText(await net.settle(asker.request('far', 'echo', 'hello')))).toBe('hello')
  })

  test('a graceful leave does not wait for long polls, and imports outlive it', async () => {
    const { net, asker, home, far } = await start()
    far.member.catalog.register({ name: 'api', replicate: true })
    const imports = collect(asker.imports())
    await net.advance(2000)
    const { lan, wan } = home.gateways[0]
    const results = await net.settle(Promise.all([lan.leave({ timeoutMs: 2000 }), wan.leave({ timeoutMs: 2000 })]))
    expect(results.flatMap(({ unconfirmed }) => unconfirmed)).toEqual([])
    await net.advance(20_000)
    expect(imports.at(-1)?.[0]).toMatchObject({ name: 'far', state: 'stale', services: { size: 1 } })
  })
})

describe('a gateway that is frozen or cut off', () => {
  /** Returns the gateway of `far` that handles the requests of `home`, and the names of those that ran the handler. */
  async function serve({ net, asker, far }: Awaited<ReturnType<typeof start>>) {
    const ran: string[] = []
    for (const { lan } of far.gateways) {
      lan.federation.handle('who', () => lan.name)
      lan.federation.handle('hang', () => new Promise((resolve) => ran.push(lan.name) > 1 && resolve(lan.name)))
    }
    const name = decodeText(await net.settle(asker.request('far', 'who')))
    return { ran, used: far.gateways.find(({ lan }) => lan.name === name) as VirtualGateway }
  }

  test.each(['home', 'far'] as const)('another gateway of %s takes over', async (side) => {
    for (const frozen of [0, 1]) {
      const federated = await start({ [side]: 2 })
      const { net, asker, far, freeze } = federated
      await serve(federated)
      const seen = collect(asker.watch('api', { datacenter: 'far' }))
      await net.advance(1000)
      freeze(federated[side].gateways[frozen] as VirtualGateway)
      await net.advance(1100)
      far.member.catalog.register({ name: 'api' })
      await net.settle(asker.request('far', 'who'), 5000)
      await net.until(() => seen.at(-1)?.instances.length === 1, 10_000, 100)
    }
  })

  test.each([true, false])(
    'a request that may have run is repeated only if it is idempotent: %s',
    async (idempotent) => {
      const federated = await start({ home: 2, far: 2 })
      const { ran, used } = await serve(federated)
      const { net, asker, freeze } = federated
      const outcome = asker.request('far', 'hang', '', { idempotent, timeoutMs: 600_000 }).catch(({ code }) => code)
      await net.advance(20_000)
      freeze(used)
      const result = await net.settle(outcome, 6000)
      expect([ran.length, result === 'ERR_MEMBER_LOST']).toEqual(idempotent ? [2, false] : [1, true])
    },
  )

  test('requests to a frozen datacenter are bounded and fail, and nothing else is affected', async () => {
    const { net, asker, home, near, far, freeze } = await start()
    home.member.catalog.register({ name: 'api' })
    near.gateways[0].lan.federation.handle('echo', (payload) => payload)
    freeze(far.gateways[0])
    const flood = (count: number, bytes: number) => {
      const send = () => asker.request('far', 'echo', new Uint8Array(bytes), { timeoutMs: 600_000, idempotent: true })
      return Promise.all(Array.from({ length: count }, () => send().catch(({ code }) => code)))
    }
    const floods = Promise.all([flood(2100, 0), flood(1, 1_000_000)])
    expect(summary(await asker.discover('api'))).toBe('home:api')
    expect(decodeText(await net.settle(asker.request('near', 'echo', 'hello'), 1000))).toBe('hello')
    const codes = (await net.settle(floods, 6000)).flat()
    expect(codes.filter((code) => code === 'ERR_BUSY')).toHaveLength(53)
    expect(home.member.stats().federation.pending).toBe(0)
    expect(await net.settle(flood(1, 0), 100)).toEqual(['ERR_UNAVAILABLE'])
    expect((await net.settle(flood(35, 1_000_000))).filter((code) => code === 'ERR_BUSY')).toHaveLength(2)
  })

  test.each([0, 1])('gateway %i loses its LAN pool, and the other one speaks for the datacenter', async (index) => {
    const { net, asker, far } = await start({ far: 2 })
    far.member.catalog.register({ name: 'api', replicate: true })
    const seen = collect(asker.watch('api', { datacenter: 'far' }))
    await net.advance(2000)
    const [cutOff, other] = [index, 1 - index].map((i) => far.gateways[i]?.lan) as [FederatedNode, FederatedNode]
    net.partition([cutOff], [other, far.member])
    await net.advance(30_000)
    expect(summary(seen.at(-1))).toBe('far:api')
  })

  test.each([
    ['is cut off from', 'far:api'],
    ['outlives', 'far:'],
  ])('the only gateway %s most of its LAN pool', async (fate, expected) => {
    const { net, asker, far } = await start()
    const added = await net.createNode({ join: far.member.name, plugins: [catalog({ datacenter: 'far' })] })
    far.member.catalog.register({ name: 'api', replicate: true })
    await net.advance(2000)
    const seen = collect(asker.watch('api', { datacenter: 'far' }))
    if (fate === 'outlives') for (const node of [far.member, added]) net.crash(node)
    else net.partition([far.gateways[0].lan], [far.member, added])
    await net.advance(60_000)
    expect(summary(seen.at(-1))).toBe(expected)
    expect(seen.length).toBe(fate === 'outlives' ? 2 : 1)
  })

  test.each([0, 1])('local gateway %i loses the WAN, and members change to the other one', async (index) => {
    const { net, asker, home, far } = await start({ home: 2 })
    const seen = collect(asker.watch('api', { datacenter: 'far' }))
    await net.advance(2000)
    net.partition([home.gateways[index]?.wan as FederatedNode], far.nodes())
    far.member.catalog.register({ name: 'api' })
    await net.until(() => seen.at(-1)?.instances.length === 1, 25_000, 100)
  })
})

describe('requests', () => {
  test('a handler learns the calling datacenter, and its errors arrive unchanged and are not retried', async () => {
    const { net, asker, far } = await start({ far: 2 })
    let runs = 0
    for (const { lan } of far.gateways) {
      lan.federation.handle('from', (_, { datacenter }) => datacenter)
      lan.federation.handle('fail', () => {
        throw Object.assign(new Error(`run ${++runs}`), { code: 'ERR_UNAVAILABLE' })
      })
    }
    expect(decodeText(await net.settle(asker.request('far', 'from')))).toBe('home')
    const error = { name: 'RemoteError', code: 'ERR_UNAVAILABLE', message: 'run 1' }
    await expect(net.settle(asker.request('far', 'fail'))).rejects.toMatchObject(error)
  })

  test('a timeout reaches the handler', async () => {
    const { net, asker, far } = await start()
    const signals: AbortSignal[] = []
    far.gateways[0].lan.federation.handle('hang', (_, { signal }) => new Promise(() => signals.push(signal)))
    const request = asker.request('far', 'hang', '', { timeoutMs: 8000 })
    await expect(net.settle(request)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    await net.until(() => signals[0]?.aborted === true, 1000)
  })

  test('a gateway gives no access to rpc methods, and relays nothing within the WAN pool', async () => {
    const { net, asker, home, near, far } = await start()
    const { lan, wan } = far.gateways[0]
    for (const node of [lan, wan]) node.handle('secret', () => 'leaked')
    lan.federation.handle('public', () => 'ok')
    for (const method of ['secret', METHODS.list])
      await expect(net.settle(asker.request('far', method))).rejects.toMatchObject({ code: 'ERR_NO_HANDLER' })
    const call = { datacenter: 'far', method: 'public', payload: new Uint8Array(), timeoutMs: 1000, idempotent: true }
    const relayed = home.gateways[0].wan.request(near.gateways[0].wan.name, METHODS.call, CALL.encode(call))
    await expect(net.settle(relayed)).rejects.toThrow('is not a gateway of "far"')
    const garbage = home.gateways[0].wan.request(wan.name, METHODS.pull, new Uint8Array([200]))
    await expect(net.settle(garbage)).rejects.toMatchObject({ code: 'ERR_MALFORMED' })
  })
})

test('two LAN pools with the same datacenter name are reported', async () => {
  const net = virtualNetwork()
  const wans = await net.createCluster(2, { profile: 'wan' })
  const lans = await Promise.all(wans.map((wan) => net.createNode({ plugins: [federation({ wan })] })))
  await net.advance(3000)
  expect(lans[0]?.findings()).toMatchObject([{ code: 'ERR_DATACENTER_CONFLICT' }])
})

function randomTexts(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${i}-${Math.sin(i + 1)}-${Math.cos(i + 1)}`)
}

test('in strict mode, only a member that is certified as a gateway is one', async () => {
  const net = virtualNetwork({ strict: true })
  const wan = await net.createNode({ name: 'wan', profile: 'wan', label: 'wan' })
  const refused = net.createNode({ name: 'web', plugins: [federation({ wan })] })
  await expect(refused).rejects.toThrow(/certify the name "hearsay-gateway-web"/)
  const member = await net.createNode({ name: 'member', plugins: [federation()] })
  const mallory = await net.createNode({ name: 'mallory', join: 'member', plugins: [catalog()] })
  const services = [{ name: 'hearsay-gateway' }]
  mallory.catalog.register({ name: 'hearsay-gateway' })
  mallory.catalog.registerNode({ name: 'hearsay-gateway-z', address: '10.9.9.9', services })
  const forged = OUTCOME.encode({ gateway: 'wan', payload: Uint8Array.of(1) })
  for (const method of [METHODS.ping, METHODS.call])
    mallory.handle(method, () => forged, { [BUILT_IN]: true } as object)
  await net.advance(10_000)
  await expect(net.settle(member.federation.request('dc1', 'count'))).rejects.toThrow(/has no gateway/)
  const gateway = await net.createNode({ name: 'hearsay-gateway-1', join: 'member', plugins: [federation({ wan })] })
  gateway.federation.handle('count', () => Uint8Array.of(2))
  await net.advance(10_000)
  expect(await net.settle(member.federation.request('dc1', 'count'))).toEqual(Uint8Array.of(2))
})
