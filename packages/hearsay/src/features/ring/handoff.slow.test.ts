import { once } from 'node:events'
import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { type Counter, CounterRing, keyOwnedBy, keysOf } from '../../../../../test/support/counter-ring.ts'
import { virtualNetwork } from '../../testing/index.ts'
import type { RingState } from './api.ts'
import { ring as ringPlugin } from './index.ts'
import { bySize } from '../../../../../test/support/size.ts'

const never = (): Promise<never> => new Promise(() => {})

/** Returns the hooks of a map, with some replaced. */
function hooks(counts: Map<string, number>, overrides: Partial<RingState<number>>): RingState<number> {
  return {
    keys: () => counts.keys(),
    get: (key) => counts.get(key),
    set: (key, count) => counts.set(key, count),
    delete: (key) => counts.delete(key),
    ...overrides,
  }
}

/** Returns the members that have state for a key. */
function holders(cluster: CounterRing, key: string): string[] {
  return cluster.live.filter(({ counts }) => counts.has(key)).map(({ name }) => name)
}

const AVAILABLE = { requireQuorum: false } as const

describe('ring: handoff', () => {
  it('blames no member while a new cluster waits for a seed that is switched off', async () => {
    const net = virtualNetwork({ plugins: [ringPlugin()] })
    net.pause(await net.createNode({ name: 'off' }))
    const a = await net.createNode({ name: 'a', join: 'off' })
    const b = await net.createNode({ name: 'b', join: ['a', 'off'] })
    const codes = new Set<string>()
    for (const node of [a, b]) node.on('warning', ({ code }) => codes.add(code)).ring('jobs')
    await net.advance(40_000)
    for (const { code } of [...a.findings(), ...b.findings()]) codes.add(code)
    expect([...codes]).toEqual(['ERR_NO_SEED'])
  })

  it.each(Array.from({ length: bySize(1, 6) }, (_, seed) => seed))(
    'loses and repeats no increment while members join, leave and change at once (seed %i)',
    async (seed) => {
      const cluster = new CounterRing({ seed, latency: { kind: 'uniform', minMs: 0.2, maxMs: 15 } })
      const { net } = cluster
      const rng = new Rng(seed)
      const pick = <T>(items: readonly T[]): T => items[rng.next() % items.length] as T
      const maybeLater = <T>(action: () => T): T | Promise<T> =>
        rng.next() % 3 === 0 ? net.sleep(rng.next() % 400).then(action) : action()
      const start = (name: string): Promise<Counter> =>
        cluster.start(name, (counts) => ({
          handle: (key) => maybeLater(() => counts.set(key, (counts.get(key) ?? 0) + 1).get(key)),
          state: hooks(counts, {
            get: (key) => maybeLater(() => counts.get(key)),
            set: (key, count) => maybeLater(() => counts.set(key, count)),
            delete: (key) => maybeLater(() => counts.delete(key)),
          }),
        }))
      const client = await cluster.add('client', { weight: 0 })
      const anchor = await start('anchor')
      const workers = [await start('w0'), await start('w1')]
      await net.advance(1000)
      const keys = keysOf(40)
      const results = new Map(keys.map((key) => [key, [] as Promise<unknown>[]]))
      const stop = net.setInterval(() => {
        const key = pick(keys)
        results.get(key)?.push(pick([client, anchor]).ring.request(key))
      }, 8)
      const leaves: Promise<unknown>[] = []
      for (let step = 0; step < 24; step++) {
        const action = workers.length < 2 ? 0 : rng.next() % 4
        const worker = pick(workers)
        if (action === 0) workers.push(await start(`new-${step}`))
        else if (action === 1)
          leaves.push(...workers.splice(workers.indexOf(worker), 1).map(({ node }) => node.leave()))
        else if (action === 2) worker.ring.setWeight(pick([0, 1, 5]))
        else anchor.ring.move(pick(keys), worker.name).catch(() => {})
        await net.advance(pick([0, 3, 20, 100, 1000]))
      }
      stop()
      for (const [key, requests] of results) {
        const counts = (await net.settle(Promise.all(requests))) as number[]
        expect(
          counts.sort((a, b) => a - b),
          key,
        ).toEqual(requests.map((_, i) => i + 1))
      }
      expect(await net.settle(Promise.all(leaves))).toEqual(leaves.map(() => ({ unconfirmed: [] })))
      await net.advance(3000)
      for (const key of keys.filter((next) => results.get(next)?.length))
        expect(holders(cluster, key)).toEqual([client.ring.owner(key).name])
      expect(cluster.all.flatMap(({ warnings }) => warnings.filter((code) => code.includes('HANDOFF')))).toEqual([])
    },
  )

  it('calls the hooks in order, and serves a key only after the last one', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const log: string[] = []
    const step = async <T>(name: string, result: () => T): Promise<T> => {
      await net.sleep(100)
      log.push(name)
      return result()
    }
    const a = await cluster.add('a', (counts) => ({
      handle: (key) => step('handle on a', () => counts.set(key, 1).size),
      state: hooks(counts, {
        get: (key) => step('get', () => counts.get(key)),
        delete: (key) => step('delete', () => counts.delete(key)),
      }),
    }))
    const b = await cluster.add('b', (counts) => ({
      weight: 0,
      handle: () => log.push('handle on b'),
      state: hooks(counts, { set: (key, count) => step('set', () => counts.set(key, count)) }),
    }))
    void a.ring.request('key')
    await net.advance(1)
    b.ring.setWeight(1)
    a.ring.setWeight(0)
    await cluster.increment(b, ['key'])
    expect(log).toEqual(['handle on a', 'get', 'set', 'delete', 'handle on b'])
  })

  it('keeps an acquired key until it is released', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b')
    const key = keyOwnedBy(a, 'a')
    expect(await b.ring.acquire(key)).toBeUndefined()
    const hold = await a.ring.acquire(key)
    a.ring.setWeight(0)
    await cluster.net.advance(2000)
    expect([a.ring.owns(key), b.ring.owner(key).name, b.ring.owns(key)]).toEqual([false, 'b', false])
    a.counts.set(key, 7)
    void hold?.release()
    await cluster.net.settle(b.ring.acquire(key), 100)
    expect(b.counts.get(key)).toBe(7)
  })

  it('aborts the signal of a hold that outlasts half of the timeout, and moves the state', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b')
    const key = keyOwnedBy(a, 'a')
    const hold = await a.ring.acquire(key)
    a.counts.set(key, 7)
    a.ring.setWeight(0)
    await cluster.net.advance(4900)
    expect(hold?.signal.aborted).toBe(false)
    await cluster.net.advance(200)
    expect(hold?.signal.reason).toMatchObject({ code: 'ERR_TIMEOUT' })
    expect(b.counts.get(key)).toBe(7)
  })

  it('lets at most maxWaiting requests wait, and refuses the others', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b', { maxWaiting: 2 })
    const key = keyOwnedBy(a, 'a')
    const hold = await a.ring.acquire(key)
    a.ring.setWeight(0)
    await cluster.net.advance(100)
    const waiting = Promise.all([a.ring.request(key), a.ring.request(key)])
    expect(await cluster.codeOf(a.ring.request(key), 100)).toBe('ERR_BUSY')
    expect(b.node.stats().rings[0]?.waiting).toBe(2)
    void hold?.release()
    expect(await cluster.net.settle(waiting)).toEqual([1, 2])
  })

  it('hands over 50,000 keys and some large ones', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b', { weight: 0 })
    for (const key of keysOf(50_000)) a.counts.set(key, 1)
    for (const key of ['x', 'y']) a.counts.set(key, new Uint8Array(3 << 20) as never)
    b.ring.setWeight(1)
    await cluster.net.advance(5)
    expect(await cluster.net.settle(a.node.leave())).toEqual({ unconfirmed: [] })
    expect([a.counts.size, b.counts.size]).toEqual([0, 50_002])
  })

  it('looks through many keys in steps, and still reports all of them if close() is aborted', async () => {
    const cluster = new CounterRing()
    const [a] = [await cluster.add('a'), await cluster.add('b', { weight: 0 })]
    for (const key of keysOf(25_000)) a.counts.set(key, 1)
    const closed = a.ring.close({ signal: AbortSignal.abort() })
    expect(a.node.stats().rings[0]?.keysToSend).toBeLessThanOrEqual(10_000)
    expect((await closed).unconfirmed[0]?.keys).toHaveLength(25_000)
  })

  const broken: Record<string, [side: 'old' | 'new', hook: 'get' | 'set', fault: () => unknown]> = {
    'get throws': ['old', 'get', () => JSON.parse('{')],
    'get hangs': ['old', 'get', never],
    'the state cannot be encoded': ['old', 'get', () => never],
    'the state is too large': ['old', 'get', () => new Uint8Array(16 << 20)],
    'set throws': ['new', 'set', () => JSON.parse('{')],
    'set hangs': ['new', 'set', never],
  }
  it.each(Object.entries(broken))('delays only the affected key if %s', async (_, [side, hook, fault]) => {
    const cluster = new CounterRing()
    const { net } = cluster
    let isBroken = true
    let repair = (): void => {}
    const repaired = new Promise<void>((resolve) => (repair = () => resolve(void (isBroken = false))))
    const fail = (): unknown => (fault === never && hook === 'set' ? repaired : fault())
    const faulty = (counts: Map<string, number>): object => ({
      state: hooks(counts, {
        [hook]: (key: string, count: number) => (key === 'bad' && isBroken ? fail() : counts[hook](key, count)),
      }),
    })
    const a = await cluster.add('a', side === 'old' ? faulty : {})
    const keys = keysOf(100)
    await cluster.increment(a, [...keys, 'bad'])
    const b = await cluster.add('b', (counts) => ({ weight: 0, ...(side === 'new' && faulty(counts)) }))
    b.ring.setWeight(1)
    a.ring.setWeight(0)
    const startedAt = net.now
    expect(await cluster.increment(b, keys)).toEqual(keys.map(() => 2))
    expect(net.now - startedAt).toBeLessThan(600)

    expect(await cluster.codeOf(b.ring.request('bad', undefined, { timeoutMs: 10_700 }))).toBe('ERR_TIMEOUT')
    expect(b.warnings).toContain('ERR_HANDOFF_TIMEOUT')
    expect(b.node.findings()).toMatchObject([{ code: 'ERR_HANDOFF_TIMEOUT' }])
    expect([a.ring.owns('bad'), a.counts.get('bad')]).toEqual([false, 1]) // not acknowledged, so not deleted

    repair()
    expect(await cluster.increment(b, ['bad'])).toEqual([2])
    expect(b.node.findings()).toEqual([])
  })

  it('fails a handler that hangs, so that the state of its key still moves', async () => {
    const cluster = new CounterRing()
    let signal: AbortSignal | undefined
    const a = await cluster.add('a', { handle: (_, __, context) => (({ signal } = context), never()) })
    const b = await cluster.add('b', { weight: 0 })
    a.counts.set('key', 41)
    const hung = b.ring.request('key').catch((error: unknown) => error)
    await cluster.net.advance(100)
    b.ring.setWeight(1)
    const left = a.node.leave()
    expect(await cluster.increment(b, ['key'])).toEqual([42])
    expect(await hung).toMatchObject({ code: 'ERR_TIMEOUT' })
    expect(signal?.aborted).toBe(true)
    expect((await cluster.net.settle(left)).unconfirmed).toMatchObject([{ kind: 'ring', keys: ['key'] }])
  })

  it('reports a hold that close() has cut off', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    await cluster.net.settle(a.ring.acquire('key'))
    await cluster.add('b', { weight: 0 }).then(({ ring }) => ring.setWeight(1))
    expect((await cluster.net.settle(a.ring.close())).unconfirmed).toMatchObject([{ kind: 'ring', keys: ['key'] }])
  })

  const steps = ['before get', 'during get', 'during set', 'during delete'].map(
    (step, i) => [step, 50 + 1000 * i] as const,
  )
  describe.each(['old', 'new'] as const)('if the %s owner', (victim) => {
    it.each(['crashes', 'freezes'].flatMap((fault) => steps.map(([step, atMs]) => [fault, step, atMs] as const)))(
      '%s %s, one member serves the key within the timeout',
      async (fault, _, atMs) => {
        const cluster = new CounterRing()
        const { net } = cluster
        const stopped = new Set<Map<string, number>>() // the network's timers also fire for a node that is down
        const later = <T>(counts: Map<string, number>, action: () => T): Promise<T> =>
          net.sleep(1000).then(() => (stopped.has(counts) ? never() : action()))
        const slow = (counts: Map<string, number>): object => ({
          state: hooks(counts, {
            get: (key) => (counts.has(key) ? later(counts, () => counts.get(key)) : undefined),
            set: (key, count) => later(counts, () => counts.set(key, count)),
            delete: (key) => later(counts, () => counts.delete(key)),
          }),
        })
        const a = await cluster.add('a', slow)
        const b = await cluster.add('b', slow)
        const c = await cluster.add('c', slow)
        const key = keyOwnedBy(a, 'a')
        await cluster.increment(c, [key])
        net.setTimeout((await a.ring.acquire(key))?.release as () => void, 1000)
        await net.settle(b.ring.move(key, 'b'))
        await net.advance(atMs)
        const { node, counts } = victim === 'old' ? a : b
        stopped.add(counts)
        if (fault === 'crashes') net.crash(node)
        else net.pause(node)
        const count = await net.settle(c.ring.request(key, 0, { idempotent: true }), 12_000)
        const survivors = [a, b, c].filter((member) => member.node !== node)
        expect(survivors.filter(({ ring }) => ring.owns(key))).toHaveLength(1)
        const hadArrived = atMs > 3000
        if (hadArrived ? victim === 'old' : victim === 'new') expect(count).toBe(2) // the survivor had the state
      },
    )
  })

  it('does not give up on a slow handoff that makes progress', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a', (counts) => ({
      state: hooks(counts, { get: (key) => net.sleep(200).then(() => counts.get(key)) }),
    }))
    const b = await cluster.add('b', { weight: 0, handoffTimeoutMs: 500 })
    for (const key of keysOf(4000)) a.counts.set(key, 1)
    b.ring.setWeight(1)
    a.ring.setWeight(0)
    const startedAt = net.now
    await net.advance(10)
    await net.settle(b.ring.ready())
    expect(net.now - startedAt).toBeGreaterThan(1500)
    expect([b.counts.size, b.warnings]).toEqual([4000, []])
  })

  it('completes a handoff over connections that keep breaking', async () => {
    const cluster = new CounterRing({ latency: { kind: 'uniform', minMs: 1, maxMs: 10 } })
    const a = await cluster.add('a')
    const b = await cluster.add('b')
    const keys = keysOf(3000)
    await cluster.increment(a, keys)
    a.ring.setWeight(0)
    for (let i = 0; i < 20; i++) {
      await cluster.net.advance(3 + 7 * i)
      cluster.net.resetConnections(b.node)
    }
    await cluster.net.advance(3000)
    expect(await cluster.increment(b, keys)).toEqual(keys.map(() => 2))
    expect(a.counts.size).toBe(0)
  })

  it('hands keys to a new member that the others hear of only after the old owner has closed the ring', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a', AVAILABLE)
    const old = await cluster.add('old', AVAILABLE)
    const keys = keysOf(100).filter((key) => a.ring.owner(key).name === 'old')
    await cluster.increment(a, keys)
    net.drop('udp') // no gossip
    const b = await cluster.start('b', AVAILABLE, { join: 'old' })
    net.addLatency(500, [b.node], [a.node])
    await net.until(() => b.counts.size > 0)
    await net.settle(old.ring.close())
    await net.advance(50)
    expect(a.node.member('b')).toBeUndefined()
    const requests = Promise.all(keys.map((key) => a.ring.request(key)))
    await net.advance(50)
    net.heal()
    expect(await net.settle(requests)).toEqual(keys.map(() => 2))
  })

  it('takes over from a member that closed the ring while it could not be reached', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b')
    const key = keyOwnedBy(a, 'b')
    const heal = cluster.net.drop('tcp')
    await cluster.net.settle(b.ring.close())
    await cluster.net.advance(10)
    cluster.net.resetConnections(b.node)
    await cluster.net.advance(20_000)
    heal()
    await cluster.net.until(() => a.ring.owns(key), 30_000, 100)
  })

  it('neither serves nor accepts a key that it is still sending', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a', (counts) => ({
      state: hooks(counts, { delete: (key) => net.sleep(1000).then(() => counts.delete(key)) }),
    }))
    const b = await cluster.add('b')
    const key = keyOwnedBy(a, 'a')
    await cluster.increment(a, [key])
    a.ring.setWeight(0)
    await net.until(() => b.counts.has(key))
    a.ring.setWeight(1)
    expect(await cluster.increment(a, [key])).toEqual([2])
    await net.advance(2000)
    expect(a.counts.get(key)).toBe(2)
  })

  it('is not ready while a key that it has regained is still being read', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a', (counts) => ({
      state: hooks(counts, { get: () => net.sleep(1000) as Promise<undefined> }),
    }))
    const key = keyOwnedBy(await cluster.add('b'), 'a')
    await cluster.increment(a, [key])
    a.ring.setWeight(0)
    await net.advance(100)
    a.ring.setWeight(1)
    const ownsWhenReady = [once(a.ring, 'ready'), a.ring.ready()].map((ready) => ready.then(() => a.ring.owns(key)))
    await net.advance(100)
    expect(a.ring.owns(key)).toBe(false)
    expect(await net.settle(Promise.all(ownsWhenReady))).toEqual([true, true])
  })

  it('passes a key on only after a slow set has finished, so that no stale copy remains', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a')
    await cluster.add('b', (counts) => ({
      state: hooks(counts, { set: (key, count) => net.sleep(7000).then(() => counts.set(key, count)) }),
    }))
    await cluster.add('c')
    const key = keyOwnedBy(a, 'a')
    await cluster.increment(a, [key])
    for (const name of ['b', 'c']) {
      await net.settle(a.ring.move(key, name))
      await net.advance(100)
    }
    expect(await cluster.increment(a, [key])).toEqual([2])
    expect(holders(cluster, key)).toEqual(['c'])
  })

  it('retries a failed delete, so that no stale copy remains', async () => {
    const cluster = new CounterRing()
    let attempts = 0
    const a = await cluster.add('a', (counts) => ({
      state: hooks(counts, { delete: (key) => (attempts++ === 0 ? JSON.parse('{') : counts.delete(key)) }),
    }))
    const key = keyOwnedBy(await cluster.add('b'), 'a')
    await cluster.increment(a, [key])
    a.ring.setWeight(0)
    expect(await cluster.increment(a, [key])).toEqual([2])
    expect(holders(cluster, key)).toEqual(['b'])
  })

  it('leaves the state of an unconfirmed key alone after close() has returned', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a')
    await cluster.add('b', (counts) => ({
      state: hooks(counts, { set: (key, count) => net.sleep(200).then(() => counts.set(key, count)) }),
    }))
    const key = keyOwnedBy(a, 'a')
    await cluster.increment(a, [key])
    expect(await net.settle(a.ring.close({ timeoutMs: 100 }))).toMatchObject({ unconfirmed: [{ keys: [key] }] })
    await net.advance(1000)
    expect(a.counts.get(key)).toBe(1)
  })

  it('moves at most 512 keys to one member at a time', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    let reads = 0
    let maxMoving = 0
    const a = await cluster.add('a', (counts) => ({
      state: hooks(counts, {
        get(key) {
          maxMoving = Math.max(maxMoving, ++reads - (1100 - counts.size))
          return net.sleep(1000).then(() => counts.get(key))
        },
      }),
    }))
    const b = await cluster.add('b')
    for (const key of keysOf(1100)) a.counts.set(key, 1)
    await net.settle(a.ring.close())
    expect([maxMoving, b.counts.size]).toEqual([512, 1100])
  })

  it('hands over a key although its old owner has sent as many requests as the new owner admits', async () => {
    const cluster = new CounterRing()
    const gate = new AbortController()
    const get = (key: string): Promise<number | undefined> => once(gate.signal, 'abort').then(() => a.counts.get(key))
    const a: Counter = await cluster.add('a', (counts) => ({ state: hooks(counts, { get }) }))
    const b = await cluster.add('b')
    const key = keyOwnedBy(a, 'a')
    await cluster.increment(a, [key])
    a.ring.setWeight(0)
    await cluster.net.advance(100)
    const requests = Promise.all(Array.from({ length: 10_000 }, () => a.ring.request(key)))
    await cluster.net.until(() => b.node.stats().rings[0]?.waiting === 10_000, 4000, 100)
    gate.abort()
    await cluster.net.settle(requests)
    expect(b.counts.get(key)).toBe(10_001)
  })

  it('merges the states of both sides after a partition, or warns that it discarded one', async () => {
    for (const merge of [(local: number, received: number) => Math.max(local, received), undefined]) {
      const cluster = new CounterRing()
      const a = await cluster.add('a', { ...AVAILABLE, merge })
      const b = await cluster.add('b', { ...AVAILABLE, merge })
      const key = keyOwnedBy(a, 'a')
      const heal = cluster.net.partition([a.node], [b.node])
      await cluster.net.advance(40_000)
      await cluster.increment(a, [key])
      await cluster.increment(b, [key, key, key])
      heal()
      await cluster.net.until(() => b.counts.size === 0, 120_000, 100)
      expect(a.counts.get(key)).toBe(3) // the later change
      expect(a.warnings.includes('ERR_HANDOFF_CONFLICT')).toBe(merge === undefined)
    }
  })

  it('takes back the newer state after a long pause, before serving again', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a', AVAILABLE)
    const b = await cluster.add('b', AVAILABLE)
    const key = keyOwnedBy(a, 'a')
    await cluster.increment(a, [key])
    cluster.net.pause(a.node)
    await cluster.net.until(() => b.ring.owns(key), 60_000, 100)
    await cluster.increment(b, [key, key, key])
    cluster.net.resume(a.node)
    await cluster.net.advance(0)
    expect(await cluster.increment(a, [key])).toEqual([4])
  })

  it('aborts a hold in a ring without state before the next owner serves the key', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a', { state: undefined })
    const b = await cluster.add('b', { state: undefined })
    const key = keyOwnedBy(a, 'a')
    const hold = await a.ring.acquire(key)
    a.ring.setWeight(0)
    expect(await cluster.net.until(() => b.ring.owns(key), 11_000)).toBeGreaterThanOrEqual(10_000)
    expect(hold?.signal.aborted).toBe(true)
  })

  it.each(['set', 'delete'] as const)('serves no key before a %s that ignores its timeout has ended', async (hook) => {
    const cluster = new CounterRing()
    const signals: (AbortSignal | undefined)[] = []
    const slowOnce = (counts: Map<string, number>): object => ({
      state: hooks(counts, {
        async [hook](key: string, count: number, context?: { signal: AbortSignal }) {
          if (signals.push(context?.signal) === 1) await cluster.net.sleep(15_000)
          counts[hook](key, count)
        },
      }),
    })
    const a = await cluster.add('a', slowOnce)
    const b = await cluster.add('b', (counts) => ({ weight: 0, ...slowOnce(counts) }))
    a.counts.set('key', 41)
    b.ring.setWeight(1)
    a.ring.setWeight(0)
    expect(await cluster.increment(b, ['key'])).toEqual([42])
    a.ring.setWeight(1)
    b.ring.setWeight(0)
    await cluster.net.advance(10_000)
    expect(await cluster.increment(a, ['key'])).toEqual([43])
    expect(signals[0]?.aborted).toBe(hook === 'set' ? true : undefined)
  })

  it('neither repeats nor times out hooks that take turns, and does not warn about a slow leave', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    let queue = Promise.resolve<unknown>(undefined)
    let calls = 0
    const a = await cluster.add('a', { handoffTimeoutMs: 2000 })
    const b = await cluster.add('b', (counts) => ({
      weight: 0,
      handoffTimeoutMs: 2000,
      state: hooks(counts, {
        set: (key, count) => (calls++, (queue = queue.then(() => net.sleep(30)).then(() => counts.set(key, count)))),
      }),
    }))
    for (const key of keysOf(200)) a.counts.set(key, 1)
    b.ring.setWeight(1)
    const left = a.node.leave()
    expect(await cluster.increment(b, keysOf(200))).toEqual(keysOf(200).map(() => 2))
    expect([await net.settle(left), calls, a.warnings, b.warnings]).toEqual([{ unconfirmed: [] }, 200, [], []])
  })

  it('serves no key in the tick in which a long pause ends', async () => {
    const cluster = new CounterRing()
    const [a] = [await cluster.add('a'), await cluster.add('b')]
    const key = keyOwnedBy(a, 'a')
    cluster.net.block(a.node, 14_000)
    expect(a.ring.owns(key)).toBe(false)
  })

  it('drains a member, which can still send requests, and moves a key that is too long for a request', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b', { weight: 0 })
    const long = 'x'.repeat(2000)
    expect(await cluster.codeOf(a.ring.acquire(long))).toBe('ERR_TOO_LARGE')
    a.counts.set(long, 1).set('key', 1)
    b.ring.setWeight(1)
    await cluster.net.advance(100)
    expect(await cluster.net.settle(a.ring.drain(), 1000)).toEqual({ unconfirmed: [] })
    expect([a.counts.size, b.counts.size]).toEqual([0, 2])
    expect(await cluster.increment(a, ['key'])).toEqual([2])
  })

  it('does not report a complete handoff if the keys cannot be listed', async () => {
    const cluster = new CounterRing()
    let isBroken = false
    const faulty = (counts: Map<string, number>): object => ({
      state: hooks(counts, { keys: () => (isBroken ? JSON.parse('{') : counts.keys()) }),
    })
    const a = await cluster.add('a', faulty)
    const b = await cluster.add('b', faulty)
    isBroken = true
    const { unconfirmed } = await cluster.net.settle(a.node.leave({ timeoutMs: 1000 }))
    expect(unconfirmed).toMatchObject([{ kind: 'ring', message: expect.stringContaining('keys() failed') }])
    expect(await cluster.codeOf(b.ring.drain({ timeoutMs: 1000 }))).toBe('ERR_TIMEOUT')
    expect(await cluster.net.settle(b.ring.close({ timeoutMs: 1000 }))).toMatchObject({
      unconfirmed: [{ message: expect.stringContaining('keys() failed') }],
    })
  })

  it('reports the keys of the last member at once, and those that a timeout leaves behind', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    const b = await cluster.add('b', (counts) => ({ state: hooks(counts, { set: never }) }))
    await cluster.increment(a, [keyOwnedBy(a, 'a'), keyOwnedBy(a, 'b')])
    const timedOut = await cluster.net.settle(a.node.leave({ timeoutMs: 2000 }))
    expect(timedOut.unconfirmed).toMatchObject([{ kind: 'ring', name: 'counts', reason: 'timeout' }])
    await cluster.net.advance(15_000)
    const last = await cluster.net.settle(b.node.leave(), 2000)
    expect(last.unconfirmed).toMatchObject([{ kind: 'ring', reason: 'no-peer' }])
  })
})
