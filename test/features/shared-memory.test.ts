import { LwwMap, LwwRegister, MvRegister, OrSet } from 'hearsay'
import { crdt, ring } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { gossipsub, relay, rumor } from 'hearsay-extras'
import { expect, it } from 'vitest'

it('returns copies of the values in a CRDT', async () => {
  const node = await virtualNetwork({ plugins: [crdt()] }).createNode()
  const map = node.crdt('map', LwwMap).value
  const register = node.crdt('register', LwwRegister).value
  const siblings = node.crdt('siblings', MvRegister).value
  const set = node.crdt('set', OrSet).value
  const value = { roles: ['user'], image: Uint8Array.of(1) }
  map.set('key', value)
  register.set(value)
  siblings.set(value)
  set.add(value)
  const read = () =>
    [
      map.get('key'),
      [...map.entries()][0]?.[1],
      register.value,
      ...siblings.values,
      ...set.values(),
    ] as (typeof value)[]
  for (const { roles, image } of read()) {
    roles.push('admin')
    image.fill(2)
  }
  expect(read()).toEqual(Array.from({ length: 5 }, () => value))
})

it.each(['bytes', 'json'] as const)('responds with a %s value as it was when its handler returned', async (codec) => {
  const net = virtualNetwork()
  const a = await net.createNode({ name: 'a' })
  const b = await net.createNode({ join: 'a' })
  const options = { codec: codec as 'json' }
  const shared = codec === 'json' ? [0] : Uint8Array.of(0)
  a.handle('next', () => shared.fill((shared[0] ?? 0) + 1), options)
  await net.advance(1000)
  const responses = await net.settle(Promise.all([1, 2, 3].map(() => b.request('a', 'next', undefined, options))))
  expect(responses.map((response) => (response as number[])[0])).toEqual([1, 2, 3])
})

it('delivers a user event once, although its listeners change the payload', async () => {
  const net = virtualNetwork()
  const nodes = await net.createCluster(3)
  const received: string[] = []
  for (const node of nodes)
    node.on('event', ({ payload }) => {
      received.push(new TextDecoder().decode(payload))
      payload.fill(0)
    })
  nodes[0]?.sendEvent('deploy', 'v2')
  await net.advance(3000)
  expect(received).toEqual(['v2', 'v2', 'v2'])
})

it('gives each handle of a topic its own payload', async () => {
  const net = virtualNetwork()
  const node = await net.createNode()
  const received: string[] = []
  const [topic] = [1, 2].map(() =>
    node.topic('news').on('message', ({ payload, text }) => {
      received.push(text)
      payload.fill(0)
    }),
  )
  await net.settle(Promise.resolve(topic?.publish('hello')))
  await net.advance(1000)
  expect(received).toEqual(['hello', 'hello'])
})

it("gives a ring's custom codec a copy of its input", async () => {
  const net = virtualNetwork({ plugins: [ring()] })
  const inputs = new Set<ArrayBufferLike>()
  const decode = (bytes: Uint8Array): string => {
    const text = new TextDecoder().decode(bytes)
    expect([inputs.has(bytes.buffer), bytes.buffer.byteLength]).toEqual([false, bytes.length])
    inputs.add(bytes.fill(0).buffer)
    return text
  }
  const [first, second] = (await net.createCluster(2)).map((node, i) => {
    const state = new Map(i === 0 ? [['key', 'hello']] : [])
    const codec = { state: { encode: String, decode } }
    return node.ring('r', { state, codec, weight: 1 - i, handle: (key) => state.get(key) })
  })
  await net.settle(Promise.resolve(first?.request('key', 0)))
  second?.setWeight(1)
  await net.settle(Promise.resolve(first?.close()))
  expect(await net.settle(Promise.resolve(second?.request('key', 0)))).toBe('hello')
})

it('spreads items, batches and rumors unchanged, whatever the callbacks do with them', async () => {
  const erase = (bytes: Uint8Array): boolean => bytes.fill(0).length > 0
  const validateBatchItems = (header: Uint8Array, items: readonly Uint8Array[]): boolean =>
    [header, ...(items as Uint8Array[]).splice(0)].every(erase)
  const plugins = [relay({ validate: erase, validateBatch: erase, validateBatchItems }), rumor({ forward: erase })]
  const net = virtualNetwork({ plugins })
  const a = await net.createNode()
  const b = await net.createNode({ join: a.address })
  const received: number[] = []
  a.relay.on('batch', ({ items }) => (items as Uint8Array[]).pop())
  b.relay.on('item', ({ payload }) => received.push(...payload))
  b.relay.on('batch', ({ header, items }) => received.push(...header, ...items.flatMap((item) => [...item])))
  b.rumor.on('message', ({ payload }) => received.push(...payload))
  await net.advance(3000)
  await net.settle(a.relay.publish(Uint8Array.of(1)))
  await net.settle(a.relay.publishBatch(Uint8Array.of(2), [Uint8Array.of(3)]))
  await net.settle(a.rumor.publish(Uint8Array.of(4)))
  await net.advance(5000)
  expect(received.toSorted((x, y) => x - y)).toEqual([1, 2, 3, 4])
})

it('lets the listeners of the extras transfer their payloads, also on the publisher', async () => {
  const net = virtualNetwork({ checkInvariants: true, plugins: [gossipsub(), relay(), rumor()] })
  const a = await net.createNode()
  const b = await net.createNode({ join: a.address })
  const received: number[] = []
  const take = (payload: Uint8Array): void =>
    void received.push(
      ...new Uint8Array(structuredClone(payload.buffer, { transfer: [payload.buffer as ArrayBuffer] })),
    )
  for (const node of [a, b]) {
    node.gossipsub.subscribe('t').on('message', ({ payload }) => take(payload))
    node.relay.on('item', ({ payload }) => take(payload))
    node.relay.on('batch', ({ header, items }) => [header, ...items].forEach(take))
    node.rumor.on('message', ({ payload }) => take(payload))
  }
  await net.advance(3000)
  await net.settle(a.relay.publish(Uint8Array.of(1)))
  await net.settle(a.relay.publishBatch(Uint8Array.of(2), [Uint8Array.of(3)]))
  await net.settle(a.rumor.publish(Uint8Array.of(4)))
  await net.settle(a.gossipsub.publish('t', Uint8Array.of(5)))
  await net.advance(5000)
  expect(received.toSorted((x, y) => x - y).join('')).toBe('1122334455')
})

it("protects a node's own tags, versions and coordinate", async () => {
  const net = virtualNetwork()
  const node = await net.createNode({ tags: { role: 'web' } })
  await net.createNode({ join: node.address })
  await net.advance(5000)
  expect(node.tags).toSatisfy(Object.isFrozen)
  expect(node.member(node.name)?.versions).toSatisfy(Object.isFrozen)
  expect(node.coordinate()?.vec).not.toBe(node.coordinate()?.vec)
  node.setTags({ role: 'api' })
  expect(node.tags).toSatisfy(Object.isFrozen)
})
