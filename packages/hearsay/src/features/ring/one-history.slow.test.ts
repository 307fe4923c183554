import * as v from 'valibot'
import { describe, expect, it, vi } from 'vitest'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import { type OpenRing, type RingOptions, ring } from './index.ts'

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`)

type Options = (state: Map<string, never>) => RingOptions<never, unknown, never>
/** A request sets a key's state, and an empty one reads it. */
const REGISTER: Options = (state) => ({
  handle: (key, value) => (value === undefined ? state.get(key) : void state.set(key, value)),
})

async function start(size: number, options: Options) {
  const net = virtualNetwork({ seed: 1, plugins: [ring()] })
  const add = async (own: Options = options) => {
    const join = net.nodes.map(({ address }) => address)
    const node = await net.createNode({ join })
    const state = new Map<string, never>()
    node.on('warning', () => {})
    return {
      node,
      state: state as Map<string, unknown>,
      ring: node.ring('r', { state, ...own(state) } as object),
    }
  }
  type Member = Awaited<ReturnType<typeof add>>
  const members: Member[] = []
  for (let i = 0; i < size; i++) members.push(await add())
  await net.advance(20_000)
  const ask = ({ ring: via }: Member, key: string, value?: unknown): Promise<unknown> =>
    net.settle(via.request(key, value).catch(({ code }: { code: string }) => code))
  const askAll = async (via: Member, value?: unknown): Promise<Set<unknown>> => {
    const results = new Set()
    for (const key of KEYS) results.add(await ask(via, key, value))
    return results
  }
  return { net, members: members as [Member, Member, Member], add, ask, askAll }
}

describe('a key in a ring', () => {
  // regression: ring-interleaves-operations-on-one-key
  it('has one handler at a time, although the handler awaits', async () => {
    const { net, members } = await start(3, (state: Map<string, number>) => ({
      async handle(key) {
        const next = (state.get(key) ?? 0) + 1
        await net.sleep(5)
        return state.set(key, next).get(key)
      },
    }))
    const counts = await net.settle(
      Promise.all(members.flatMap((one) => KEYS.slice(0, 10).map(() => one.ring.request('k')))),
    )
    expect(new Set(counts).size).toBe(30)
  })

  // regression: returning-ring-owner-serves-old-state
  it.each([
    ['pause', 'deletes the key'],
    ['pause', 'crashes'],
    ['partition', 'leaves'],
  ])('is not served from the old state after a %s, if the next owner %s', async (fault, then) => {
    const database = new Map<string, number>()
    const account: Options = (state: Map<string, number>) => ({
      requireQuorum: true,
      handle(key, change: number) {
        const balance = (state.get(key) ?? database.get(key) ?? 0) + change
        database.set(key, balance)
        if (balance === 0) state.delete(key)
        else state.set(key, balance)
        return balance
      },
    })
    const { net, members, ask } = await start(5, account)
    await ask(members[0], 'k', 100)
    const owner = members.find((one) => one.ring.owns('k')) as (typeof members)[0]
    const others = members.filter((one) => one !== owner)
    if (fault === 'pause') net.pause(owner.node)
    else
      net.partition(
        [owner.node],
        others.map(({ node }) => node),
      )
    await net.advance(10_000)
    const next = others.find((one) => one.ring.owns('k')) as typeof owner
    const client = others.find((one) => one !== next) as typeof owner
    const balance = await ask(client, 'k', then === 'deletes the key' ? -100 : -70)
    if (then === 'crashes') net.crash(next.node)
    if (then === 'leaves') await net.settle(next.node.leave())
    await net.advance(3000)
    if (fault === 'pause') net.resume(owner.node)
    else net.heal()
    await net.advance(30_000)
    expect([balance, await ask(client, 'k', 0)]).toEqual(then === 'deletes the key' ? [0, 0] : [30, 30])
  })

  // regression: healed-partition-keeps-the-older-ring-state
  it('keeps the state that changed during a partition', async () => {
    const { net, members, askAll } = await start(3, REGISTER)
    const [a, b, c] = members
    await askAll(a, 'old')
    net.partition([c.node], [a.node, b.node])
    await net.advance(10_000)
    await askAll(a, 'new')
    net.heal()
    await net.advance(15_000)
    expect(await askAll(a)).toEqual(new Set(['new']))
  })

  // regression: schema-with-date-loses-ring-state
  it('fails the request whose state could never move, and keeps the previous state', async () => {
    const codec = { state: v.object({ at: v.union([v.date(), v.number()]) }) }
    const { members, ask } = await start(1, (state) => ({ ...REGISTER(state), codec: codec as object }))
    await ask(members[0], 'k', { at: 1 })
    expect(await ask(members[0], 'k', { at: new Date(0) })).toBe('ERR_BAD_OPTION')
    expect(await ask(members[0], 'k')).toEqual({ at: 1 })
  })

  // regression: one-bad-ring-state-stalls-rollout
  it('fails only itself if a new release cannot decode it, and can be deleted', async () => {
    const { net, members, add, ask, askAll } = await start(1, (state) => ({
      ...REGISTER(state),
      codec: { state: 'json' },
    }))
    await askAll(members[0], 'text')
    await ask(members[0], 'bad', 7)
    const next = await add((state) => ({ ...REGISTER(state), codec: { state: v.string() } as object }))
    await net.settle(next.ring.ready())
    expect(await net.settle(members[0].node.leave())).toEqual({ unconfirmed: [] })
    expect([await askAll(next), await ask(next, 'bad')]).toEqual([new Set(['text']), 'ERR_UNDECODABLE'])
    expect(await net.settle(next.ring.deleteState('bad'))).toBe(true)
    expect(await ask(next, 'bad')).toBeUndefined()
  })

  it('fails a handler that requests its own key through another, and names the chain', async () => {
    const { net, members } = await start(3, () => ({
      handle: async (key): Promise<unknown> => members[0].ring.request(key === 'a' ? 'b' : 'a'),
    }))
    const startedAt = net.now
    await expect(net.settle(members[1].ring.request('a'))).rejects.toMatchObject({
      code: 'ERR_DEADLOCK',
      message: expect.stringMatching(/"a".*"b".*"a"/),
    })
    expect(net.now - startedAt).toBeLessThan(1100)
  })

  it.each(['request', 'deleteState', 'acquire'] as const)(
    'fails a handler that awaits %s() for its own key',
    async (method) => {
      const work = async (key: string): Promise<unknown> => Promise.resolve().then(() => members[0].ring[method](key))
      const { members, ask } = await start(1, () => ({ handle: (key) => work(key) }))
      expect(await ask(members[0], 'k')).toBe('ERR_DEADLOCK')
    },
  )

  it('queues a request for its own key that a handler does not await', async () => {
    let later: Promise<unknown> | undefined
    const { net, members, ask } = await start(3, (state: Map<string, number>) => ({
      async handle(key) {
        later ??= members[0].ring.request(key)
        await net.sleep(20)
        return state.set(key, (state.get(key) ?? 0) + 1).get(key)
      },
    }))
    expect([await ask(members[1], 'k'), await net.settle(Promise.resolve(later))]).toEqual([1, 2])
  })

  it('names a key whose handler never ends, once others wait for it', async () => {
    const { members, ask } = await start(1, () => ({ handle: () => new Promise(() => {}) }))
    const warnings: string[] = []
    members[0].node.on('warning', ({ message }) => warnings.push(message))
    expect([await ask(members[0], 'k'), await ask(members[0], 'k')]).toEqual(['ERR_TIMEOUT', 'ERR_TIMEOUT'])
    expect(warnings).toContainEqual(expect.stringContaining('key "k"'))
    expect(members[0].node.findings()).toMatchObject([{ code: 'ERR_BUSY', message: expect.stringContaining('"k"') }])
  })

  it('stays deleted, although a handler that was cut off writes late on the old owner', async () => {
    const slow: Options = (state: Map<string, unknown>) => ({
      handle: async (key, value) =>
        value === undefined ? state.get(key) : void (await net.sleep(15_000), state.set(key, value)),
    })
    const { net, members, add, askAll } = await start(1, slow)
    for (const key of KEYS) members[0].ring.request(key, 'late').catch(() => {})
    await net.advance(10)
    const next = await add()
    await net.advance(20_000)
    for (const key of KEYS) await net.settle(next.ring.deleteState(key))
    await net.settle(next.node.leave())
    expect(await askAll(members[0])).toEqual(new Set([undefined]))
  })

  it('keeps its state if it has moved away and back before a handler that was cut off writes', async () => {
    const slow: Options = (state: Map<string, unknown>) => ({
      async handle(key, value) {
        if (value === 'late') await net.sleep(25_000)
        return value === undefined ? state.get(key) : void state.set(key, value)
      },
    })
    const { net, members, add, ask } = await start(1, slow)
    for (const key of KEYS) members[0].ring.request(key, 'late').catch(() => {})
    await net.advance(10)
    const next = await add()
    await net.advance(10_000)
    const [returned = '', rewritten = '', deleted = ''] = KEYS.filter((key) => next.ring.owns(key))
    for (const key of [returned, rewritten, deleted]) await ask(next, key, 'away')
    await net.settle(next.node.leave())
    await ask(members[0], rewritten, 'back')
    await net.settle(members[0].ring.deleteState(deleted))
    await net.advance(20_000)
    const values = []
    for (const key of [returned, rewritten, deleted]) values.push(await ask(members[0], key))
    expect(values).toEqual(['away', 'back', undefined])
  })

  it.each([
    'away update back write away',
    'away update back write read',
    'away delete write join',
    'away delete write back',
  ])('ignores the write of a cut-off hold that is still running: %s', async (plan) => {
    const { net, members, add, ask } = await start(2, REGISTER)
    const [a, b] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    const steps: Record<string, () => unknown> = {
      away: () => a.ring.setWeight(0),
      back: () => a.ring.setWeight(1),
      read: () => void b.ring.request(key),
      update: () => ask(b, key, 'new'),
      delete: () => net.settle(b.ring.deleteState(key)),
      write: () => a.state.set(key, 'late'),
      join: () => add(),
    }
    await ask(b, key, 'old')
    const hold = await net.settle(a.ring.acquire(key))
    for (const step of plan.split(' ')) {
      await steps[step]?.()
      await net.advance(8000)
    }
    await net.settle(Promise.resolve(hold?.release()))
    expect(await ask(b, key)).toBe(plan.includes('update') ? 'new' : undefined)
  })

  it('ignores the late write of a handler that has outlasted its lease', async () => {
    const slow: Options = (state: Map<string, unknown>) => ({
      requireQuorum: true,
      async handle(key, value) {
        if (value === 'late') await net.sleep(8000)
        return value === undefined ? state.get(key) : void state.set(key, value)
      },
    })
    const { net, members, ask } = await start(3, slow)
    const [a, b] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    net.setTimeout(() => net.block(a.node, 5200), 100)
    expect([await ask(b, key, 'late'), await ask(b, key, 'acknowledged')]).toEqual(['ERR_NO_QUORUM', undefined])
    await net.advance(8000)
    expect(await ask(b, key)).toBe('acknowledged')
  })

  it.each([
    { requireQuorum: true, pauseMs: 5200, lateMs: 12_000 },
    { requireQuorum: false, pauseMs: 9000, lateMs: 11_000 },
  ])(
    'runs no other work on a key until a handler from before a pause has ended: %o',
    async ({ requireQuorum, pauseMs, lateMs }) => {
      const slow: Options = (state: Map<string, unknown>) => ({
        requireQuorum,
        async handle(key, value) {
          if (value === 'late') await net.sleep(lateMs)
          if (value !== undefined) state.set(key, value)
          if (value === 'acknowledged' && requireQuorum) await net.sleep(lateMs)
          return state.get(key)
        },
      })
      const { net, members, ask } = await start(3, slow)
      const [a, b] = members
      const key = KEYS.find((one) => a.ring.owns(one)) as string
      net.setTimeout(() => net.block(a.node, pauseMs), 100)
      expect([await ask(b, key, 'late'), await ask(b, key, 'acknowledged')]).toEqual([
        expect.stringMatching(/^ERR_/),
        'acknowledged',
      ])
      await net.advance(15_000)
      expect(await ask(b, key)).toBe('acknowledged')
    },
  )

  it('sends no request before its node has joined, and says so', async () => {
    const net = virtualNetwork({ plugins: [ring()] })
    const node = await net.createNode({ join: '10.0.0.9' })
    const request = node
      .on('warning', () => {})
      .ring('r', { state: new Map(), handle: () => 1 })
      .request('k')
    await expect(net.settle(request)).rejects.toMatchObject({
      code: 'ERR_EMPTY_RING',
      message: expect.stringContaining('not joined'),
    })
  })

  it('does not run a request that has waited in a socket while its owner was paused', async () => {
    const { net, members, ask } = await start(3, REGISTER)
    const [a, b] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    const call = vi.spyOn((b.ring as OpenRing).context, 'call')
    await ask(b, key, 'old')
    const [, method, payload] = call.mock.lastCall as unknown as [string, string, Uint8Array]
    net.block(a.node, 9000)
    await net.advance(8000)
    await ask(b, key, 'new')
    await net.advance(5000)
    await net.settle(b.node.request(a.node.name, method, payload))
    expect(await ask(b, key)).toBe('new')
  })

  it('lets timers run during a loop of holds', async () => {
    const { net, members } = await start(1, REGISTER)
    const startedAt = net.now
    const loop = async (): Promise<number> => {
      for (let i = 0; i < 1000; i++) await (await members[0].ring.acquire('k'))?.release()
      return net.now
    }
    expect(await net.settle(loop())).toBeGreaterThan(startedAt)
  })

  it('survives an outage in which no member has a majority', async () => {
    const { net, members, askAll } = await start(3, (state) => ({ ...REGISTER(state), requireQuorum: true }))
    const [a, b, c] = members
    await askAll(a, 1)
    net.partition([a.node], [b.node, c.node])
    net.partition([b.node], [c.node])
    await net.advance(6000)
    net.heal()
    await net.advance(30_000)
    expect(await askAll(a)).toEqual(new Set([1]))
  })

  it.each(['leaves', 'gives its keys up'])(
    'is handed over by a member that returns without a quorum, and %s',
    async (how) => {
      const { net, members, ask } = await start(3, (state) => ({ ...REGISTER(state), requireQuorum: true }))
      const [a, b] = members
      const key = KEYS.find((one) => a.ring.owns(one)) as string
      await ask(b, key, 'kept')
      net.pause(a.node)
      await net.advance(30_000)
      net.resume(a.node)
      if (how === 'leaves') expect(await net.settle(a.node.leave())).toEqual({ unconfirmed: [] })
      else a.ring.setWeight(0)
      await net.advance(30_000)
      expect(await ask(b, key)).toBe('kept')
    },
  )

  it('bounds the requests that wait for a hold', async () => {
    const { net, members } = await start(1, (state) => ({ ...REGISTER(state), maxWaiting: 2 }))
    const [{ ring: local }] = members
    const hold = await net.settle(local.acquire('k'))
    const outcomes = [1, 2, 3].map((value) => local.request('k', value).catch(({ code }: { code: string }) => code))
    await net.advance(100)
    await net.settle(Promise.resolve(hold?.release()))
    expect(await net.settle(Promise.all(outcomes))).toEqual([undefined, undefined, 'ERR_BUSY'])
  })
})

describe('work that is cut off', () => {
  it('overwrites no acknowledged write when it ends after its owner has paused', async () => {
    const { net, members, ask } = await start(3, (state: Map<string, unknown>) => ({
      async handle(key, value) {
        if (value === 'slow') await net.sleep(14_000)
        return value === undefined ? state.get(key) : void state.set(key, value)
      },
    }))
    const [a, b] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    await ask(b, key, 'first')
    b.ring.request(key, 'slow').catch(() => {})
    await net.advance(100)
    net.pause(a.node)
    await net.advance(9000)
    await ask(b, key, 'acknowledged')
    await net.advance(2990)
    net.resume(a.node)
    await net.advance(15_000)
    expect(await ask(b, key)).toBe('acknowledged')
  })

  it.each(['changed', 'deleted'].flatMap((how) => [true, false].map((requireQuorum) => ({ how, requireQuorum }))))(
    'includes a hold that has outlasted a pause, in which its key was $how (requireQuorum: $requireQuorum)',
    async ({ how, requireQuorum }) => {
      const { net, members, ask } = await start(3, (state) => ({ ...REGISTER(state), requireQuorum }))
      const [a, b] = members
      const key = KEYS.find((one) => a.ring.owns(one)) as string
      await ask(b, key, 'old')
      const hold = await net.settle(a.ring.acquire(key))
      net.block(a.node, 12_000)
      await net.advance(9000)
      await (how === 'changed' ? ask(b, key, 'new') : net.settle(b.ring.deleteState(key)))
      await net.advance(10_000)
      expect(hold?.signal.reason).toMatchObject({ code: requireQuorum ? 'ERR_NO_QUORUM' : 'ERR_MEMBER_LOST' })
      a.state.set(key, 'late')
      await net.settle(Promise.resolve(hold?.release()))
      expect(await ask(b, key)).toBe(how === 'changed' ? 'new' : undefined)
    },
  )

  it.each(['pause', 'partition'])(
    'loses against a write of the next owner, if it writes before a %s is over',
    async (fault) => {
      const slow: Options = (state: Map<string, unknown>) => ({
        requireQuorum: true,
        async handle(key, value) {
          if (value === 'late') await net.sleep(15_000)
          return value === undefined ? state.get(key) : void state.set(key, value)
        },
      })
      const { net, members, ask } = await start(3, slow)
      const [a, b, c] = members
      const key = KEYS.find((one) => a.ring.owns(one)) as string
      await ask(b, key, 'old')
      b.ring.request(key, 'late').catch(() => {})
      await net.advance(100)
      if (fault === 'pause') net.block(a.node, 14_900)
      else net.partition([a.node], [b.node, c.node])
      await net.advance(10_000)
      await ask(b, key, 'acknowledged')
      await net.advance(6000)
      net.heal()
      await net.advance(30_000)
      expect(await ask(b, key)).toBe('acknowledged')
    },
  )

  it('leaves no state that it has loaded before its lease ended, although the key had none', async () => {
    const { net, members, ask } = await start(3, (state) => ({ ...REGISTER(state), requireQuorum: true }))
    const [a, b, c] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    const hold = await net.settle(a.ring.acquire(key))
    net.partition([a.node], [b.node, c.node])
    await net.advance(10_000)
    await net.settle(b.ring.deleteState(key))
    net.heal()
    await net.advance(10_000)
    a.state.set(key, 'stale')
    await net.settle(Promise.resolve(hold?.release()))
    expect(await ask(b, key)).toBeUndefined()
  })

  it('keeps a closed ring from being opened again while it may still write', async () => {
    const { net, members } = await start(2, REGISTER)
    const [{ node, ring: closed, state }] = members
    const hold = await net.settle(closed.acquire(KEYS.find((one) => closed.owns(one)) as string))
    await net.settle(closed.close())
    expect(() => node.ring('r', { state })).toThrow(expect.objectContaining({ code: 'ERR_BUSY' }))
    await net.settle(Promise.resolve(hold?.release()))
    await net.settle(node.ring('r', { state }).ready())
  })

  it('keeps a closed ring from being opened again while a hook may still delete a key', async () => {
    const { net, members, askAll } = await start(2, (state) => ({
      ...REGISTER(state),
      state: {
        keys: () => state.keys(),
        get: (key: string) => state.get(key),
        set: (key: string, value: never) => state.set(key, value),
        delete: (key: string) => net.sleep(15_000).then(() => state.delete(key)),
      },
    }))
    const [{ node, ring: closed, state }] = members
    await askAll(members[0], 1)
    await net.settle(closed.close())
    expect(() => node.ring('r', { state })).toThrow(expect.objectContaining({ code: 'ERR_BUSY' }))
    await net.advance(6000)
    expect(node.ring('r', { state }).isClosed).toBe(false)
  })

  const KINDS: Record<string, (state: Map<string, unknown>, delay: () => Promise<void>) => object> = {
    'a Map': () => ({}),
    'concurrent handlers': () => ({ concurrent: true }),
    merge: () => ({ merge: (local: string, received: string) => `${local}+${received}` }),
    'asynchronous hooks': (state, delay) => ({
      state: {
        keys: () => state.keys(),
        get: (key: string) => delay().then(() => state.get(key)),
        set: (key: string, value: unknown) => delay().then(() => state.set(key, value)),
        delete: (key: string) => delay().then(() => state.delete(key)),
      },
    }),
  }

  /** Cuts off a handler that appends to a key on `a`, changes the key on `b`, and gives the key back to `a`. */
  async function moveAwayAndBack(kind = 'a Map') {
    let resume = (): void => {}
    const cluster = await start(2, (state: Map<string, string>) => ({
      ...KINDS[kind]?.(state, () => net.sleep(3)),
      async handle(key, suffix: string | undefined) {
        const before = state.get(key) ?? ''
        if (suffix === 'late') await new Promise<void>((resolve) => (resume = resolve))
        if (suffix !== undefined) state.set(key, before + suffix)
        await net.sleep(100)
        return state.get(key)
      },
    }))
    const { members, ask } = cluster
    const net: VirtualNetwork = cluster.net
    const [a, b] = members
    const key = KEYS.find((one) => a.ring.owns(one)) as string
    await ask(b, key, '1')
    net.setTimeout(() => a.ring.setWeight(0), 100)
    expect([await ask(b, key, 'late'), await ask(b, key, '2')]).toEqual(['ERR_TIMEOUT', '12'])
    a.ring.setWeight(1)
    await net.advance(2000)
    return { ...cluster, a, b, key, resume }
  }

  it.each(Object.keys(KINDS))('keeps other work from its key until it has ended, in a ring with %s', async (kind) => {
    const { net, a, b, key, ask, resume } = await moveAwayAndBack(kind)
    const appended = b.ring.request(key, '3')
    await net.advance(50)
    expect([a.ring.owner(key).self, a.ring.owns(key)]).toEqual([true, false])
    resume()
    expect([await net.settle(appended), await ask(b, key), a.ring.owns(key)]).toEqual(['123', '123', true])
  })

  it.each(Object.keys(KINDS))('keeps no member from leaving, and its key from moving on, with %s', async (kind) => {
    const { net, a, b, key, add, ask, resume } = await moveAwayAndBack(kind)
    expect(await net.settle(b.node.leave())).toEqual({ unconfirmed: [] })
    const c = await add()
    await net.settle(c.ring.ready())
    expect([await net.settle(a.ring.drain()), await ask(c, key)]).toEqual([{ unconfirmed: [] }, '12'])
    resume()
    await net.advance(1000)
    expect(a.state.size).toBe(0)
  })

  it('is a finding while it hangs, and blocks no other key', async () => {
    const { net, a, b, key, ask, resume } = await moveAwayAndBack()
    expect(a.node.findings()).toEqual([])
    expect(await ask(b, key)).toBe('ERR_TIMEOUT')
    expect(await ask(b, KEYS.find((one) => a.ring.owns(one)) as string, 'other')).toBe('other')
    expect(a.node.findings()).toMatchObject([{ code: 'ERR_BUSY', message: expect.stringContaining(`"${key}"`) }])
    resume()
    expect([await ask(b, key), a.node.findings()]).toEqual(['12', []])
    await net.settle(a.node.close())
  })

  it('has its writes discarded although the hook that puts the state back fails at first', async () => {
    const { a, b, key, ask, resume } = await moveAwayAndBack('asynchronous hooks')
    const set = a.state.set.bind(a.state)
    vi.spyOn(a.state, 'set')
      .mockImplementationOnce(set)
      .mockImplementationOnce(() => {
        throw new Error('out of memory')
      })
    resume()
    expect(await ask(b, key)).toBe('12')
  })
})

describe('the options of a ring', () => {
  it('have no backups, and say where those are', async () => {
    const node = await virtualNetwork({ plugins: [ring()] }).createNode()
    expect(() => node.ring('r', { state: new Map(), backups: 1 } as object)).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_OPTION', message: expect.stringContaining('node.shardedMap()') }),
    )
    expect(() => node.ring('map:sessions')).toThrow('belong to sharded maps')
    expect(node.stats().rings).toEqual([])
  })
})
