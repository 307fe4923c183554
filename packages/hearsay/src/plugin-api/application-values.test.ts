import { runInNewContext } from 'node:vm'
import { DecodeError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { LwwMap } from '../index.ts'
import { cache, crdt, ring, shardedMap, store } from '../plugins.ts'
import { virtualNetwork } from '../testing/index.ts'
import { decodeText } from './codec.ts'
import { decodeStructured, encodeStructured } from './structured-codec.ts'

const roundTrip = (value: unknown): unknown => decodeStructured(encodeStructured(value))

const HALF = 'Great 😀'.slice(0, 7)
/** The second text would have the bytes of "é" in the encoding of names. */
const HALVES = [HALF, '\udcc3\udca9', '\ude00\ud83d\ufffd😀', HALF.padStart(9000, 'é')]

class Order {
  id = 7
  placedAt = new Date(5)
  get label(): string {
    return `order ${this.id}`
  }
}

class Price {
  readonly #paise = 1250n
  toJSON(): object {
    return { paise: this.#paise }
  }
}

async function twoNodes() {
  const net = virtualNetwork({ plugins: [shardedMap(), store(), ring(), cache(), crdt()] })
  const a = await net.createNode({ name: 'a' })
  const b = await net.createNode({ name: 'b', join: 'a' })
  await net.settle(b.ready())
  return { net, a, b }
}

describe('the structured codec', () => {
  it.each([
    ['halves of surrogate pairs', HALVES],
    ['such halves in property names', { '\ud83d': 1, '\ud83e': 2, '\ufffd': 3, '\udcc3\udca9': 4, é: 5 }],
    ['typed arrays', [Float32Array.of(1, 2, 3).subarray(1), BigInt64Array.of(-1n), new Uint16Array(0)]],
    ['buffers and views', [Uint8Array.of(1, 2).buffer, new DataView(Uint8Array.of(1, 2).buffer)]],
  ])('keeps %s', (_, value) => expect(roundTrip(value)).toStrictEqual(value))

  it.each([
    ['a class instance', new Order(), { id: 7, placedAt: new Date(5) }],
    [
      'the result of toJSON()',
      [new Price(), new URL('https://example.com')],
      [{ paise: 1250n }, 'https://example.com/'],
    ],
    ['only what toJSON() reveals', { name: 'a', hash: 'b', toJSON: () => ({ name: 'a' }) }, { name: 'a' }],
    ['a toJSON() that copies its object', runInNewContext('({ a: 1, toJSON() { return { ...this } } })'), { a: 1 }],
    [
      'a toJSON() that returns its object',
      runInNewContext('new (class { a = 1; toJSON() { return this } })'),
      { a: 1 },
    ],
    ['an instance with a private method', runInNewContext('new (class { a = 1; #f() { this.#f() } })'), { a: 1 }],
    ['a field that is named toJSON', { toJSON: 1 }, { toJSON: 1 }],
    ['a subclass of Array', class Rows extends Array {}.of(1, 2), [1, 2]],
    ['a subclass of Map', new (class Index extends Map<number, number> {})([[1, 2]]), new Map([[1, 2]])],
    ['boxed primitives', [Object(1), Object('a'), Object(false)], [1, 'a', false]],
    ['an array with holes', new Array(2), [undefined, undefined]],
  ])('sends %s as data', (_, value, expected) => expect(roundTrip(value)).toStrictEqual(expected))

  it.each([
    ['two keys of a Map', new Map([1, 2].map((value) => [new URL('https://example.com'), value]))],
    ['an object and a string in a Set', new Set([new URL('https://example.com'), 'https://example.com/'])],
    ['a number and its box', new Set([0, Object(-0)])],
    ['keys whose toJSON() returns such objects', new Set([1, 2].map(() => ({ toJSON: () => Object(true) })))],
  ])('refuses %s that would become equal', (_, value) => {
    expect(() => encodeStructured(value)).toThrow(expect.objectContaining({ code: 'ERR_NOT_PLAIN' }))
  })

  it('keeps keys that stay distinct, and equal values', () => {
    const url = new URL('https://example.com')
    const keys = [url, new URL('https://example.org'), new Price(), new Price()]
    expect([...(roundTrip(new Map(keys.map((key) => [key, url]))) as Map<unknown, unknown>)]).toEqual(
      keys.map((key) => [key.toJSON(), url.href]),
    )
  })

  it('keeps the type, message, stack, cause and fields of an error', () => {
    const error = Object.assign(new RangeError('too far', { cause: new Error('why') }), { code: 'E_FAR' })
    const { stackTraceLimit } = Error
    const decoded = roundTrip(error) as Error
    expect(decoded).toBeInstanceOf(RangeError)
    expect([decoded.message, decoded.stack, String(decoded.cause)]).toEqual(['too far', error.stack, 'Error: why'])
    expect(Object.fromEntries(Object.entries(decoded))).toEqual({ code: 'E_FAR' })
    expect(Error.stackTraceLimit).toBe(stackTraceLimit)
  })

  it.each([
    ['an unknown typed array', [15, 99, 0]],
    ['a part of an element', [15, 8, 3, 1, 2, 3]],
    ['a truncated surrogate', [6, 2, 0xed, 0xa0]],
    ['invalid bytes after a surrogate', [6, 4, 0xed, 0xa0, 0xbd, 0xff]],
  ])('does not decode %s', (_, bytes) => expect(() => decodeStructured(Uint8Array.from(bytes))).toThrow(DecodeError))

  it('has the same bytes as version 0.7.0', () => {
    const value = {
      é: ['😀', 7, -0.5, 5n, null, undefined],
      b: Buffer.of(1),
      m: new Map([[new Date(1), new Set([true])]]),
    }
    const bytes = '090302c3a908060604f09f9880040705bfe00000000000000b0135010001620e0101016d0c020a3ff00000000000000d0103'
    expect(Buffer.from(encodeStructured(value)).toString('hex')).toBe(bytes)
    expect(decodeStructured(Buffer.from(bytes, 'hex'))).toStrictEqual(value)
  })
})

describe('a node', () => {
  it('stores entities in a map, but refuses them as the state of a ring', async () => {
    const { net, a, b } = await twoNodes()
    const [writer, reader] = [a, b].map((node) => node.shardedMap('orders'))
    await net.settle(writer!.set('k', [new Order(), new Price()]))
    expect(await net.settle(reader!.get('k'))).toStrictEqual([{ id: 7, placedAt: new Date(5) }, { paise: 1250n }])
    const state = new Map<string, unknown>()
    const orders = a.ring('orders', { state, merge: (ours) => ours, handle: (key) => void state.set(key, new Order()) })
    await expect(net.settle(orders.request('k'))).rejects.toThrow('would lose its class')
  })

  it('delivers half of a surrogate pair in values and payloads', async () => {
    const { net, a, b } = await twoNodes()
    const messages = b.topic('chat').messages()
    const events: Uint8Array[] = []
    b.on('event', ({ payload }) => events.push(payload))
    b.handle('echo', (text) => text, { codec: 'text' })
    const maps = [a, b].map((node) => node.shardedMap('posts'))
    const texts = await a.store('posts', { codec: 'text' })
    await net.settle(a.topic('chat').ready())
    for (const text of HALVES) {
      await net.settle(a.topic('chat').publish(text))
      expect((await net.settle(messages.next())).value.text).toBe(text)
      expect(await net.settle(a.request('b', 'echo', text, { codec: 'text' }))).toBe(text)
      await net.settle(Promise.all([maps[0]?.set('k', text), texts.set('k', text)]))
      expect([await net.settle(maps[1]!.get('k')), texts.get('k')?.value]).toEqual([text, text])
    }
    a.sendEvent('said', '\udcc3\udca9')
    await net.until(() => events.length > 0)
    expect(events.map(decodeText)).toEqual(['\udcc3\udca9'])
  })

  it.each([HALF, '\udcc3\udca9'])('refuses %j in keys, names and tags', async (text) => {
    const { net, a } = await twoNodes()
    const calls: Record<string, () => unknown> = {
      'map key': () => a.shardedMap('m').set(text, 1),
      'store key': async () => (await a.store('s')).set(text, 'v'),
      'ring key': () => a.ring('r', { handle: () => 1 }).request(text),
      'cache key': () => a.cache('c').wrap(text, () => 1),
      'cache tag': () => a.cache('c').invalidateTag(text),
      'CRDT key': () => a.crdt('l', LwwMap).value.set(text, 1),
      topic: () => a.topic(text),
      gauge: () => a.aggregate(text),
      method: () => a.request('b', text),
      event: () => a.sendEvent(text, ''),
      query: () => a.query(text, ''),
      'tag name': () => a.setTags({ [text]: 'v' }),
      'tag value': () => a.setTags({ note: text }),
      label: () => net.createNode({ label: text }),
    }
    const accepted: string[] = []
    for (const [what, call] of Object.entries(calls)) {
      const outcome = await net.settle((async () => call())()).then(() => 'accepted', String)
      if (!/surrogate|well-formed/.test(outcome)) accepted.push(`${what}: ${outcome}`)
    }
    expect(accepted).toEqual([])
  })
})
