import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it, vi } from 'vitest'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import type { Plugin } from '../../node/plugin.ts'
import type { ReplicaContext } from './protocol/types/crdt.ts'
import { GCounter } from './protocol/types/g-counter.ts'
import { LwwMap } from './protocol/types/lww-map.ts'
import { LwwState } from './protocol/types/lww-state.ts'
import { OrSet } from './protocol/types/or-set.ts'
import { dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Pair = [DataNode, DataNode]
type Trio = [DataNode, DataNode, DataNode]

/** A type whose handover has two steps: the closing replica names a successor, which must accept. */
class Baton {
  static readonly kind = 'baton'
  static readonly State = LwwState
  readonly #context: ReplicaContext<LwwState>
  readonly #replica: string
  #successor: string | undefined

  constructor(context: ReplicaContext<LwwState>) {
    this.#context = context
    this.#replica = context.replica
  }

  get(key: string): unknown {
    return this.#context.state.get(key)?.value
  }

  set(key: string, value: string): void {
    const delta = new LwwState()
    delta.set(key, { value, stamp: this.#context.clock.next(this.#context.state.get(key)?.stamp) })
    this.#context.apply(delta)
  }

  onClose([successor]: readonly string[]): void {
    this.#successor = successor
    if (successor !== undefined && this.get('holder') === this.#replica) this.set('offer', successor)
  }

  onRemoteDelta(): void {
    if (this.get('offer') === this.#replica && this.get('holder') !== this.#replica) this.set('holder', this.#replica)
  }

  unconfirmed(): string | undefined {
    return this.get('holder') === this.#replica
      ? `the baton${this.#successor === undefined ? '' : ' offer'}`
      : undefined
  }
}

describe('the handover of a CRDT', () => {
  it('causes no warning about too many listeners, with many values and many plugins', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    const plugins = Array.from(
      { length: 12 },
      (_, i): Plugin => ({
        name: `plugin-${i}`,
        setup(context) {
          context.hook('drain', ({ signal }) => signal.addEventListener('abort', () => {}))
          return {}
        },
      }),
    )
    const net = dataNetwork()
    const node = await net.createNode({ plugins })
    for (let i = 0; i < 12; i++) node.crdt(`counter-${i}`, GCounter).value.add(1)
    await net.settle(node.leave())
    const warnings = emitWarning.mock.calls.map(([warning]) => String(warning))
    emitWarning.mockRestore()
    expect(warnings).toEqual([])
  })

  it('rejects a flush that a crash has interrupted', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const counter = await node.crdt('counter', GCounter, { durable: 'counter' })
    counter.value.add(1)
    const flushed = counter.flush()
    net.crash(node)
    await expect(net.settle(flushed)).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  })

  it.each([0, 0.2])('keeps the update of a job that leaves before it has joined (loss %d)', async (loss) => {
    const net = dataNetwork({ seed: 3, loss })
    const counter = (await net.createNode({ name: 'a' })).crdt('jobs', GCounter)
    for (let i = 1; i <= 6; i++) {
      const job = await net.createNode({ name: `job${i}`, join: 'a' })
      job.crdt('jobs', GCounter).value.add(1)
      expect(await net.settle(job.leave())).toEqual({ unconfirmed: [] })
      expect(counter.value.value).toBe(i)
    }
  })

  it.each([1, 2, 3])('loses nothing when all nodes are replaced without a pause, %d at a time', async (step) => {
    const net = dataNetwork({ seed: step })
    let nodes = await createJoinedCluster(net, 3)
    let added = 0
    const write = (node: DataNode): void => node.crdt('names', OrSet).value.add(added++)
    for (const node of nodes) write(node)
    for (let round = 0; round < 9 / step; round++) {
      const leaving = nodes.slice(0, step)
      const staying = nodes.slice(step)
      const join = nodes.map(({ address }) => address)
      for (let i = 0; i < step; i++) staying.push(await net.createNode({ name: `r${round}-${i}`, join }))
      for (const node of [...staying, ...leaving]) write(node)
      if (step === 3)
        await net.until(() => leaving.every((node) => node.members().some(({ name }) => name === `r${round}-0`)))
      const results = await net.settle(Promise.all(leaving.map((node) => node.leave())))
      expect(results.flatMap(({ unconfirmed }) => unconfirmed)).toEqual([])
      nodes = staying
    }
    const sets = nodes.map((node) => node.crdt('names', OrSet))
    await net.until(() => sets.every(({ value }) => value.values().length === added), 10_000)
  })

  it('does not count the confirmation of a peer that is leaving too', async () => {
    const net = dataNetwork()
    const nodes = await createJoinedCluster(net, 3)
    for (const node of nodes) node.crdt('likes', GCounter).value.add(1)
    await net.advance(5000)
    const results = await net.settle(Promise.all(nodes.map((node) => node.leave())))
    const lost = { kind: 'crdt', name: 'likes', reason: 'no-peer', isOnDisk: false }
    expect(results).toMatchObject(nodes.map(() => ({ unconfirmed: [lost] })))
  })

  it('refuses updates from its start, and reports a peer that does not confirm in time', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const [own] = [a.crdt('likes', GCounter), b.crdt('likes', GCounter), a.crdt('empty', GCounter)]
    await net.advance(1000)
    net.drop('tcp')
    own.value.add(1)
    const leaving = a.leave({ timeoutMs: 3000 })
    await net.advance(10)
    expect(() => own.value.add(1)).toThrow(expect.objectContaining({ code: 'ERR_CLOSED' }))
    expect(() => a.crdt('other', GCounter)).toThrow(expect.objectContaining({ code: 'ERR_CLOSED' }))
    expect(await net.settle(leaving)).toMatchObject({ unconfirmed: [{ name: 'likes', reason: 'timeout' }] })
  })

  it('waits for a member that opens the value a little later', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    a.crdt('likes', GCounter).value.add(7)
    const leaving = a.leave()
    await net.advance(4000)
    const late = b.crdt('likes', GCounter)
    expect(await net.settle(leaving)).toEqual({ unconfirmed: [] })
    expect(late.value.value).toBe(7)
  })

  it('happens when the last handle closes, even for a delta that is too large to broadcast', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const own = a.crdt('map', LwwMap)
    const other = b.crdt('map', LwwMap)
    own.value.set('large', 'x'.repeat(200_000))
    expect(await net.settle(own.close())).toEqual({ unconfirmed: [] })
    expect(other.value.get('large')).toHaveLength(200_000)
    const warnings: NodeWarning[] = []
    b.on('warning', (warning) => warnings.push(warning))
    expect(await net.settle(other.close())).toMatchObject({ unconfirmed: [{ name: 'map', reason: 'no-peer' }] })
    expect(warnings).toMatchObject([{ code: 'ERR_UNCONFIRMED' }])
  })

  it('lets a type finish its own protocol, with a peer or with a replica that reopens the value', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const first = a.crdt('baton', Baton)
    const other = b.crdt('baton', Baton)
    first.value.set('holder', first.replica)
    const closing = first.close()
    const second = a.crdt('baton', Baton)
    expect(await net.settle(closing)).toEqual({ unconfirmed: [] })
    expect(second.value.get('holder')).toBe(second.replica)
    expect(await net.settle(a.leave())).toEqual({ unconfirmed: [] })
    expect(other.value.get('holder')).toBe(other.replica)
    const { unconfirmed } = await net.settle(b.leave())
    expect(unconfirmed[0]?.message).toContain('no peer could take over the baton of value "baton"')
  })

  it('reports a durable value that only in-memory peers have taken over', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    a.on('warning', () => {})
    const inMemory = b.crdt('likes', GCounter)
    ;(await net.settle(a.crdt('likes', GCounter, { durable: 'likes' }))).value.add(7)
    const message = expect.stringContaining('only in-memory replicas remain')
    expect(await net.settle(a.leave())).toMatchObject({ unconfirmed: [{ reason: 'no-peer', isOnDisk: true, message }] })
    expect(inMemory.value.value).toBe(7)
  })

  it.each(['slow', 'frozen'])(
    'waits for a %s durable peer, although an in-memory peer has confirmed',
    async (fault) => {
      const net = dataNetwork()
      const [a, b, c] = (await createJoinedCluster(net, 3)) as Trio
      a.on('warning', () => {})
      b.crdt('likes', GCounter)
      const own = await net.settle(a.crdt('likes', GCounter, { durable: 'likes' }))
      const other = await net.settle(c.crdt('likes', GCounter, { durable: 'likes' }))
      await net.advance(5000)
      if (fault === 'slow') net.addLatency(150, [c], [a, b])
      else net.pause(c)
      own.value.add(7)
      const { unconfirmed } = await net.settle(own.close({ timeoutMs: 3000 }))
      if (fault === 'slow') expect([unconfirmed, other.value.value]).toEqual([[], 7])
      else
        expect(unconfirmed).toMatchObject([{ reason: 'timeout', message: expect.stringContaining('no durable peer') }])
    },
  )

  it('finds a peer in a cluster that is too large to ask every member', async () => {
    const net = dataNetwork()
    const nodes = await createJoinedCluster(net, 36)
    const kept = (nodes[20] as DataNode).crdt('likes', GCounter)
    const job = await net.createNode({ name: 'job', join: 'n0' })
    job.crdt('likes', GCounter).value.add(1)
    expect(await net.settle(job.leave())).toEqual({ unconfirmed: [] })
    expect(kept.value.value).toBe(1)
  })
})

describe('ready()', () => {
  it('waits for an older node, although another newcomer responds first', async () => {
    const net = dataNetwork()
    const [old, b, c] = (await createJoinedCluster(net, 3)) as Trio
    old.crdt('likes', GCounter).value.add(5)
    await net.advance(5000)
    net.addLatency(200, [old], [b, c])
    const newcomers = [b.crdt('likes', GCounter), c.crdt('likes', GCounter)]
    const seen = newcomers.map((handle) => handle.ready().then(() => handle.value.value))
    expect(await net.settle(Promise.all(seen))).toEqual([5, 5])
  })

  it('fetches a state only once over a slow link', async () => {
    const net = dataNetwork({ bandwidth: { bytesPerSecond: 50_000 } })
    const a = await net.createNode({ name: 'a' })
    a.crdt('set', OrSet).value.add(new Uint8Array(500_000))
    await net.advance(5000)
    const late = (await net.createNode({ name: 'b', join: 'a' })).crdt('set', OrSet)
    await net.settle(late.ready())
    await net.advance(60_000)
    expect(a.stats().messagesSent).toMatchObject({ connection: { crdt_delta: 1 } })
  })

  it.each(['freezes', 'crashes'])('rejects if the only peer with the value %s during the first sync', async (fault) => {
    const net = dataNetwork({ bandwidth: { bytesPerSecond: 50_000 } })
    const [a, b, c] = (await createJoinedCluster(net, 3)) as Trio
    a.crdt('set', OrSet).value.add(new Uint8Array(100_000))
    await net.advance(5000)
    net.addLatency(100, [a], [b, c])
    const late = b.crdt('set', OrSet)
    const other = c.crdt('set', OrSet)
    await net.advance(fault === 'freezes' ? 50 : 250) // what a frozen node has already sent would still arrive
    if (fault === 'freezes') net.pause(a)
    else net.crash(a)
    const code = fault === 'freezes' ? 'ERR_TIMEOUT' : 'ERR_UNAVAILABLE'
    for (const handle of [late, other, late])
      await expect(net.settle(handle.ready({ timeoutMs: 20_000 }))).rejects.toMatchObject({ code })
    if (fault === 'crashes') {
      await net.settle(other.close())
      await net.settle(c.crdt('set', OrSet).ready())
    } else {
      net.resume(a)
      await net.until(() => b.member(a.name)?.status === 'alive', 120_000, 100)
    }
    await net.settle(late.ready(), 60_000)
    expect(late.value.values()).toHaveLength(fault === 'crashes' ? 0 : 1)
  })

  it('rejects if the only peer cannot be reached, and resolves once it can', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    a.crdt('likes', GCounter).value.add(5)
    await net.advance(5000)
    const restore = net.drop('tcp')
    const late = b.crdt('likes', GCounter)
    await expect(net.settle(late.ready(), 120_000)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    restore()
    await net.settle(late.ready())
    expect(late.value.value).toBe(5)
  })
})
