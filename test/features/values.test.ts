import { cache, ring, shardedMap, store } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import * as v from 'valibot'
import { describe, expect, it } from 'vitest'

const schema = v.object({ name: v.string(), role: v.optional(v.string(), 'guest') })
const CASES = [
  {
    label: 'a schema',
    codec: schema,
    given: () => ({ name: 'asha', hash: 'secret' }),
    expected: { name: 'asha', role: 'guest' },
  },
  {
    label: 'JSON',
    codec: 'json',
    given: () => ({ at: new Date(0), no: undefined }),
    expected: { at: '1970-01-01T00:00:00.000Z' },
  },
] as const

async function twoNodes() {
  const net = virtualNetwork({ plugins: [cache(), ring(), shardedMap(), store()] })
  const a = await net.createNode({ name: 'a' })
  const b = await net.createNode({ name: 'b', join: 'a' })
  await net.advance(15_000)
  return { net, a, nodes: [a, b] }
}

describe.each(CASES)('a value with $label as its codec is the same on every member', ({ given, expected, ...rest }) => {
  const codec = rest.codec as 'json'

  it.each([{}, { coalesce: 'cluster' } as const])('in a cache with the options %o', async (options) => {
    const { net, nodes } = await twoNodes()
    const caches = nodes.map((node) => node.cache('users', { codec, ...options }))
    await net.advance(15_000)
    const loaded = await net.settle(
      Promise.all(caches.map((users) => users.wrap('key', () => net.sleep(200).then((): unknown => given())))),
    )
    expect([...loaded, ...caches.map((users) => users.get('key'))]).toStrictEqual(Array(4).fill(expected))
  })

  it.each([{}, { concurrent: true }])('in a ring with %o, around a handoff', async (options) => {
    const { net, nodes } = await twoNodes()
    const states = nodes.map(() => new Map<string, unknown>())
    const rings = nodes.map((node, i) => {
      const state = states[i] as Map<string, unknown>
      return node.ring('users', {
        codec: { state: codec },
        state,
        ...options,
        handle: (key) => void (state.has(key) || state.set(key, given())),
      })
    })
    await net.advance(15_000)
    const request = (i: number) => net.settle(Promise.resolve(rings[i]?.request('key', 1)))
    await request(0)
    const owner = states.findIndex((state) => state.has('key'))
    const before = states[owner]?.get('key')
    await request(0)
    expect(states[owner]?.get('key')).toBe(before)
    await net.settle(Promise.resolve(rings[owner]?.close()))
    await request(1 - owner)
    expect([before, states[1 - owner]?.get('key')]).toStrictEqual([expected, expected])
  })

  it('in topics, requests, rings, sharded maps and stores', async () => {
    const { net, a, nodes } = await twoNodes()
    const seen: unknown[] = []
    const handle = (value: unknown): unknown => (seen.push(value), given())
    const handles = await Promise.all(
      nodes.map(async (node) => ({
        topic: node.topic('users', { codec }).on('message', ({ value }) => seen.push(value)),
        handler: node.handle('user', handle, { codec }),
        users: node.ring('users', { codec, handle: (_key, value) => handle(value) }),
        map: node.shardedMap('users', { codec }),
        table: await node.store('users', { codec }),
      })),
    )
    await net.advance(15_000)
    for (const { topic, map, table } of handles.slice(0, 1))
      await net.settle(
        Promise.all([topic.publish(given()), map.set('key', given()), table.set('key', given(), { replicas: 2 })]),
      )
    for (const { name } of nodes) seen.push(await net.settle(a.request(name, 'user', given(), { codec })))
    for (const { users, map, table } of handles)
      seen.push(
        await net.settle(users.request('key', given())),
        await net.settle(map.get('key')),
        table.get('key')?.value,
      )
    expect(seen).toStrictEqual(Array(14).fill(expected))
  })
})

it('does not replace the state of a concurrent ring under a running handler', async () => {
  const { net, a } = await twoNodes()
  const state = new Map<string, unknown[]>([['key', []]])
  const handle = async (key: string, ms: unknown): Promise<void> => {
    const times = state.get(key)
    await net.sleep(Number(ms))
    times?.push(new Date(0))
  }
  const log = a.ring('log', { codec: 'json', state, concurrent: true, handle })
  await net.settle(Promise.all([log.request('key', 10), log.request('key', 20)]))
  expect(state.get('key')).toStrictEqual(Array(2).fill('1970-01-01T00:00:00.000Z'))
})

it('keeps the fields that an older release does not know, in a ring', async () => {
  const { net, nodes } = await twoNodes()
  const [older, newer] = nodes.map((node, i) => {
    const state = new Map<string, unknown>()
    const handle = (key: string, value: unknown): unknown =>
      value === 'delete' ? state.delete(key) : (value ? state.set(key, value) : state).get(key)
    const codec = { state: (i === 0 ? v.pick(schema, ['name']) : schema) as unknown as 'json' }
    return node.ring('users', { codec, state, handle, weight: i })
  })
  const user = { name: 'asha', role: 'admin' }
  const request = (value?: unknown) => net.settle(Promise.resolve(newer?.request('key', value)))
  const moveTo = async (owner: typeof older): Promise<void> => {
    for (const member of [older, newer]) member?.setWeight(Number(member === owner))
    await net.advance(5000)
  }
  await net.advance(15_000)
  await request(user)
  await moveTo(older)
  expect(await request()).toEqual({ name: 'asha' })
  await moveTo(newer)
  expect(await request()).toEqual(user)

  await moveTo(older)
  await request('delete')
  await request({ name: 'asha' })
  await moveTo(newer)
  expect(await request()).toEqual({ name: 'asha', role: 'guest' })
})

it.each(['schema', 'codec'])("keeps what a newer release's %s adds to a ring's state", async (kind) => {
  const { net, nodes } = await twoNodes()
  let lastId = 0
  const withId = v.object({ id: v.optional(v.number(), () => ++lastId) })
  const decode = (bytes: Uint8Array): unknown => v.parse(withId, JSON.parse(new TextDecoder().decode(bytes)))
  const codecs = ['json', kind === 'schema' ? withId : { encode: JSON.stringify, decode }, 'json'] as 'json'[]
  const members = [...nodes, await net.createNode({ join: 'a' })]
  const responses: unknown[] = []
  let previous: { close(): Promise<unknown> } | undefined
  for (const [i, node] of members.entries()) {
    const state = new Map<string, unknown>(i === 0 ? [['key', {}]] : [])
    const users = node.ring('users', { codec: { state: codecs[i] as 'json' }, state, handle: (key) => state.get(key) })
    await net.settle(users.ready())
    await net.settle(Promise.resolve(previous?.close()))
    responses.push(await net.settle(users.request('key', 1)), await net.settle(users.request('key', 1)))
    previous = users
  }
  expect(responses.slice(2)).toEqual(Array.from({ length: 4 }, () => ({ id: 1 })))
})

it('keeps the later of two states, although its owner cannot decode it', async () => {
  const net = virtualNetwork({ plugins: [ring()] })
  const nodes = await net.createCluster(3)
  const open = (i: number, codec: unknown) => {
    const state = new Map<string, unknown>()
    const handle = (key: string, value: unknown): unknown => (value ? state.set(key, value) : state).get(key)
    return (nodes[i] as (typeof nodes)[0]).ring('r', {
      codec: { state: codec as 'json' },
      state,
      handle,
      requireQuorum: false,
    })
  }
  const keys = 'abcdefgh'.split('')
  const requestAll = (via: ReturnType<typeof open>, value?: unknown) =>
    net.settle(Promise.all(keys.map((key) => via.request(key, value))))
  const first = open(0, 'json')
  const third = open(2, 'json')
  await net.settle(Promise.all([first.ready(), third.ready()]))
  const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
  await net.advance(90_000)
  await requestAll(third, 'earlier')
  await net.advance(5000)
  await requestAll(first, 2)
  const older = open(1, v.string())
  await net.settle(older.ready())
  await net.settle(first.close())
  heal()
  await net.advance(90_000)
  await net.settle(older.close())
  expect(await requestAll(third)).toEqual(keys.map(() => 2))
})

it('puts back the last valid state of a concurrent ring', async () => {
  const { net, a } = await twoNodes()
  const state = new Map<string, unknown>([['key', 0]])
  const handle = (key: string, ms: unknown) =>
    net.sleep(Number(ms)).then(() => void state.set(key, ms === 20 ? Symbol('invalid') : ms))
  const times = a.ring('times', { state, concurrent: true, handle })
  const results = await net.settle(Promise.allSettled([times.request('key', 10), times.request('key', 20)]))
  expect([...results.map(({ status }) => status), state.get('key')]).toEqual(['fulfilled', 'rejected', 10])
})

it('does not overwrite any of many values that a store has read as absent', async () => {
  const { net, a } = await twoNodes()
  const codec = { encode: String, decode: (): string => JSON.parse('{') as string }
  const table = await a.store('table', { codec })
  await net.settle(table.batch(Array.from({ length: 10_001 }, (_, i) => ({ key: `${i}`, value: 'new' }))))
  expect([...table.entries()]).toEqual([])
  await expect(table.set('0', 'old')).rejects.toMatchObject({ code: 'ERR_UNDECODABLE' })
})

describe('a wildcard', () => {
  it('causes a warning in the name of a topic', async () => {
    const net = virtualNetwork()
    const warns = async (name: string): Promise<boolean> => {
      const messages: string[] = []
      const node = (await net.createNode()).on('warning', ({ message }) => messages.push(message))
      expect(node.topic(name).name).toBe(name)
      await net.advance(10)
      return /has a wildcard.*exact name/.test(messages.join())
    }
    for (const name of ['orders.*', 'orders*', '*', 'orders.>', 'room:#', 'rooms/+/heat', 'a.**.b', 'user:*:inbox'])
      expect(await warns(name), name).toBe(true)
    for (const name of ['c++', 'lang:c#', '#general', '2*2', 'a->b']) expect(await warns(name), name).toBe(false)
  })

  it.each(['entries', 'watch', 'invalidatePrefix'] as const)('causes a warning in %s()', async (method) => {
    const net = virtualNetwork()
    const node = await net.createNode({ plugins: [cache(), store()] })
    const messages: string[] = []
    node.on('warning', ({ message }) => messages.push(message))
    if (method === 'invalidatePrefix') await net.settle(node.cache('users').invalidatePrefix('user:*'))
    else (await node.store('users'))[method]('user:*')
    await net.advance(10)
    expect(messages).toEqual([expect.stringContaining('not a wildcard')])
  })
})
