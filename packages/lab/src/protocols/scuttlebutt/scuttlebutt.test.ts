import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { RecordingEnv, type RecordingOptions } from '../../../../hearsay/src/core/recording-env.ts'
import { instanceId } from './instance-id.ts'
import {
  type DeltaGroup,
  type DigestEntry,
  SCUTTLEBUTT_TAGS,
  type ScuttlebuttMessage,
  type Update,
} from './messages.ts'
import { type ScuttlebuttOptions, scuttlebuttOptions } from './options.ts'
import { Scuttlebutt } from './scuttlebutt.ts'

const B = 1 as PeerId
const ONE = Uint8Array.of(1)
const TWO = Uint8Array.of(2)
const NO_DEMAND = { rate: 10, desiredRate: 0 }

/** Creates node 0 with node 1 as its only peer. */
function node(
  options: Partial<ScuttlebuttOptions> = {},
  recording: RecordingOptions = {},
  generation = 0,
): [Scuttlebutt, RecordingEnv] {
  const env = new RecordingEnv(recording)
  const layer = new Scuttlebutt(env, { neighbors: [B], sample: () => [B] }, options, generation)
  layer.start()
  return [layer, env]
}

function sent(env: RecordingEnv): ScuttlebuttMessage[] {
  return env.takeSent().map(({ message }) => message as ScuttlebuttMessage)
}

function digest(...lines: readonly DigestEntry[]): ScuttlebuttMessage {
  return { tag: SCUTTLEBUTT_TAGS.digest, lines, rates: NO_DEMAND }
}

function deltas(...groups: readonly DeltaGroup[]): ScuttlebuttMessage {
  return { tag: SCUTTLEBUTT_TAGS.deltas, groups, gain: 0 }
}

function group(peer: number, instance: number, base: number, ...updates: readonly Update[]): DeltaGroup {
  return { peer: peer as PeerId, instance, base, updates }
}

function ownInstance(layer: Scuttlebutt): number {
  return ownLine(layer).instance
}

function ownLine(layer: Scuttlebutt): DigestEntry {
  return layer.digest()[0] as DigestEntry
}

describe('an exchange', () => {
  it('starts once per period with a digest, after a random initial delay', () => {
    const [layer, env] = node()
    layer.set('a', ONE)
    env.advance(layer, 3000)
    const messages = env.takeSent()
    expect(messages.map(({ to, message: { tag } }) => [to, tag])).toEqual(
      [1, 2, 3].map(() => [1, SCUTTLEBUTT_TAGS.digest]),
    )
    expect(messages[0]?.message).toMatchObject({ lines: [{ peer: 0, version: 1 }] })
    expect((messages[1]?.at ?? 0) - (messages[0]?.at ?? 0)).toBe(1000)
    expect(layer.counters.exchanges).toBe(3)
  })

  it('responds to a digest with its own digest and the missing updates', () => {
    const [layer, env] = node()
    layer.set('a', ONE)
    layer.set('b', TWO)
    const instance = ownInstance(layer)
    layer.onMessage(B, digest({ ...ownLine(layer), version: 1 }))
    expect(sent(env)).toEqual([
      { tag: SCUTTLEBUTT_TAGS.digestReply, lines: layer.digest(), rates: { rate: 10, desiredRate: 0 } },
      { ...deltas(group(0, instance, 1, { key: 'b', value: TWO, version: 2 })) },
    ])
    expect(layer.counters.updates).toBe(1)
  })

  it('finishes with the updates that the responder lacks, if any', () => {
    const [layer, env] = node()
    layer.set('a', ONE)
    const instance = ownInstance(layer)
    const reply = (version: number): ScuttlebuttMessage => ({
      tag: SCUTTLEBUTT_TAGS.digestReply,
      lines: [{ ...ownLine(layer), version }],
      rates: NO_DEMAND,
    })
    layer.onMessage(B, reply(0))
    expect(sent(env)).toEqual([deltas(group(0, instance, 0, { key: 'a', value: ONE, version: 1 }))])
    layer.onMessage(B, reply(1))
    expect(sent(env)).toEqual([])
  })

  it('uses a stream for messages too large for a packet', () => {
    const sizeOf = (message: { readonly tag: number }): number => (message.tag === SCUTTLEBUTT_TAGS.deltas ? 100 : 1500)
    const [layer, env] = node({}, { sizeOf })
    layer.set('a', ONE)
    layer.onMessage(B, digest())
    expect(env.takeSent().map(({ channel }) => channel)).toEqual(['stream', 'datagram'])
  })
})

describe('remote updates', () => {
  it('are emitted key by key, after the start of a new instance', () => {
    const [layer, env] = node()
    const updates = [
      { key: 'x', value: ONE, version: 1 },
      { key: 'y', value: TWO, version: 4 },
    ]
    layer.onMessage(B, deltas(group(2, 77, 0, ...updates)))
    expect(env.takeEvents()).toEqual([
      { type: 'instance-started', peer: 2 },
      { type: 'key-changed', peer: 2, key: 'x', value: ONE },
      { type: 'key-changed', peer: 2, key: 'y', value: TWO },
    ])
    expect([layer.get(2 as PeerId, 'y'), layer.get(2 as PeerId, 'z'), layer.get(3 as PeerId, 'y')]).toEqual([
      TWO,
      undefined,
      undefined,
    ])
    expect([layer.entries(2 as PeerId), layer.participants, layer.bytes]).toEqual([updates, [0, 2], 4])
    layer.onMessage(B, deltas(group(2, 77, 0, ...updates)))
    expect(env.takeEvents()).toEqual([])
  })

  it('are rejected and counted if they would leave a gap', () => {
    const [layer, env] = node()
    layer.onMessage(B, deltas(group(2, 77, 3, { key: 'x', value: ONE, version: 4 })))
    expect([env.takeEvents(), layer.counters.gaps, layer.entries(2 as PeerId)]).toEqual([[], 1, []])
  })

  it('are forgotten some time after their participant departs, unless it returns', () => {
    const [layer, env] = node({ forgetAfterMs: 5000 })
    layer.onMessage(B, deltas(group(2, 77, 0, { key: 'x', value: ONE, version: 1 })))
    layer.onMessage(B, deltas(group(3, 77, 0, { key: 'x', value: ONE, version: 1 })))
    for (const peer of [2, 3]) layer.onEvent({ type: 'member-gone', member: { peer } } as never)
    layer.onEvent({ type: 'member-joined', member: { peer: 3 } } as never)
    env.advance(layer, 7000)
    expect(layer.participants).toEqual([0, 3])
    expect(layer.digest().map(({ peer }) => peer)).toEqual([0, 2, 3])
    env.advance(layer, 5000)
    expect(layer.digest().map(({ peer }) => peer)).toEqual([0, 3])
  })
})

describe('an earlier instance of this node', () => {
  it('is superseded if peers remember it, and the local entries are kept', () => {
    const [layer, env] = node()
    layer.set('a', ONE)
    const earlier = instanceId(4, () => 5)
    layer.onMessage(B, digest({ ...ownLine(layer), instance: earlier, version: 100 }))
    expect(ownInstance(layer)).toBeGreaterThan(earlier)
    expect(sent(env)).toContainEqual(deltas(group(0, ownInstance(layer), 0, { key: 'a', value: ONE, version: 1 })))
  })

  it('is recognized by its lower generation', () => {
    const [layer] = node({}, {}, 7)
    const instance = ownInstance(layer)
    layer.onMessage(B, digest({ ...ownLine(layer), instance: instanceId(6, () => 0xfffff), version: 100 }))
    layer.onMessage(B, digest({ ...ownLine(layer), instance: Number.MAX_SAFE_INTEGER, version: 100 }))
    expect(ownInstance(layer)).toBe(instance)
    for (const generation of [-1, 0.5, Number.NaN, 2 ** 33]) {
      expect(() => node({}, {}, generation)).toThrow('generation')
    }
  })

  it('is detected when peers claim a higher version under the same instance id', () => {
    const [layer] = node()
    layer.set('a', ONE)
    const instance = ownInstance(layer)
    layer.onMessage(B, digest({ ...ownLine(layer), version: 1 }))
    expect(ownInstance(layer)).toBe(instance)
    layer.onMessage(B, digest({ ...ownLine(layer), version: 2 }))
    expect(ownInstance(layer)).toBeGreaterThan(instance)
  })
})

describe('flow control', () => {
  it('queues and coalesces updates above the rate, then applies them at the rate', () => {
    const [layer, env] = node({ rate: 2, burst: 1 })
    const made = ['a', 'b', 'c', 'b'].map((key, i) => layer.set(key, Uint8Array.of(i)))
    expect([made, layer.waiting]).toEqual([[true, false, false, false], 2])
    env.takeEvents()
    env.advance(layer, 501)
    expect([layer.get(0 as PeerId, 'b'), layer.waiting]).toEqual([Uint8Array.of(3), 1])
    env.advance(layer, 501)
    expect([layer.get(0 as PeerId, 'c'), layer.waiting]).toEqual([Uint8Array.of(2), 0])
    expect(env.takeEvents().map((event) => (event as { key?: string }).key)).toEqual(['b', 'c'])
    env.advance(layer, 501)
    expect(env.pendingTimers).toBe(1)
  })

  it('never lets an update overtake a queued one', () => {
    const [layer, env] = node({ rate: 1, burst: 1 })
    for (const key of ['a', 'b']) layer.set(key, ONE)
    env.advance(layer, 999)
    expect(layer.set('b', TWO)).toBe(false)
    env.advance(layer, 2)
    expect(layer.get(0 as PeerId, 'b')).toEqual(TWO)
  })

  it('can be disabled', () => {
    const [layer, env] = node({ rate: 1, burst: 1, flowControl: false })
    expect(Array.from({ length: 100 }, (_, i) => layer.set(`k${i}`, ONE)).every(Boolean)).toBe(true)
    layer.onMessage(B, { tag: SCUTTLEBUTT_TAGS.digestReply, lines: [], rates: { rate: 50, desiredRate: 50 } })
    expect(layer.updateRate).toBe(1)
    expect(sent(env).map((message) => (message as { gain?: number }).gain)).toEqual([0])
  })

  it('emits an event when the rate changes by 10%', () => {
    const [layer, env] = node({ rate: 2 })
    layer.onMessage(B, { tag: SCUTTLEBUTT_TAGS.deltas, groups: [], gain: 0.1 })
    env.advance(layer, 1000)
    expect(env.takeEvents()).toEqual([])
    layer.onMessage(B, { tag: SCUTTLEBUTT_TAGS.deltas, groups: [], gain: 0.9 })
    env.advance(layer, 1000)
    expect(env.takeEvents()).toEqual([{ type: 'update-rate', rate: 3 }])
  })

  it('lowers the rate after truncation and redistributes it with the responder', () => {
    const [layer, env] = node({ rate: 2, exchangeBytes: 1 })
    for (const key of ['a', 'b']) layer.set(key, ONE)
    layer.onMessage(B, digest())
    expect([layer.counters.truncations, layer.updateRate]).toEqual([1, 1.9])
    env.takeSent()
    const rates = { rate: 4, desiredRate: 0 }
    const lines = layer.digest()
    layer.onMessage(B, { tag: SCUTTLEBUTT_TAGS.digestReply, lines, rates })
    expect(layer.updateRate).toBeCloseTo(2.95, 9)
    expect(sent(env)).toEqual([{ tag: SCUTTLEBUTT_TAGS.deltas, groups: [], gain: expect.closeTo(-1.05, 9) }])
  })
})

describe('size limits', () => {
  it('reject oversized writes, counting queued updates too', () => {
    const [layer] = node({ maxKeys: 3, maxKeyBytes: 4, maxValueBytes: 10, maxBytes: 30, rate: 1, burst: 1 })
    for (const key of ['a', 'b', 'c', 'b', 'a']) layer.set(key, ONE)
    expect(() => layer.set('d', ONE)).toThrow('cannot set key "d"')
    expect(() => layer.set('a', new Uint8Array(11))).toThrow(RangeError)
    expect(() => node({ maxKeyBytes: 4 })[0].set('longer', ONE)).toThrow(RangeError)
    layer.set('b', new Uint8Array(10))
    layer.set('c', new Uint8Array(10))
    expect(() => layer.set('a', new Uint8Array(10))).toThrow(RangeError)
  })
})

describe('scuttlebuttOptions', () => {
  it('names the invalid option', () => {
    expect(() => scuttlebuttOptions({ periodMs: 0 })).toThrow('scuttlebutt.periodMs is 0')
    expect(() => scuttlebuttOptions({ ordering: 'width' as never })).toThrow('scuttlebutt.ordering is "width"')
    expect(() => scuttlebuttOptions({ flowControl: 1 as never })).toThrow('scuttlebutt.flowControl is 1')
    expect(() => scuttlebuttOptions({ rate: 5, maxRate: 4 })).toThrow('scuttlebutt.rate is 5')
    expect(() => scuttlebuttOptions({ perid: 5 } as never)).toThrow('did you mean "periodMs"')
    expect(scuttlebuttOptions({ ordering: 'breadth' })).toMatchObject({ ordering: 'breadth', periodMs: 1000 })
  })
})
