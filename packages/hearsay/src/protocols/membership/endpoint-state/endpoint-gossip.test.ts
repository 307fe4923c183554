import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { ENDPOINT_TAGS } from '../../../core/tags.ts'
import { EndpointGossip, type Pulse } from './endpoint-gossip.ts'
import type { Ack, EndpointDelta, EndpointMessage, Syn } from './messages.ts'
import type { EndpointGossipOptions } from './options.ts'

const [SELF, B, C] = [0, 1, 2] as [PeerId, PeerId, PeerId]
const ONE = Uint8Array.of(1)

/** Silent for five seconds is dead. */
function pulse(): Pulse {
  let last = Number.POSITIVE_INFINITY
  const hear = (now: number): void => {
    last = now
  }
  return { heartbeat: hear, resume: hear, isAvailable: (now) => now - last < 5000 }
}

/** A node 0 with generation 5 and the seeds that are given. */
function node(
  seeds: readonly PeerId[] = [],
  options: Partial<EndpointGossipOptions> = {},
): [EndpointGossip, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new EndpointGossip(env, seeds, pulse, options, 5)
  layer.start()
  return [layer, env]
}

function sent(env: RecordingEnv): EndpointMessage[] {
  return env.takeSent().map(({ message }) => message as EndpointMessage)
}

function delta(changes: Partial<EndpointDelta> = {}): EndpointDelta {
  return { peer: B, generation: 5, base: 0, heartbeat: 1, values: [], ...changes }
}

function tell(layer: EndpointGossip, from: PeerId, ...deltas: readonly EndpointDelta[]): void {
  layer.onMessage(from, { tag: ENDPOINT_TAGS.ack2, deltas })
}

function types(env: RecordingEnv): string[] {
  return env.takeEvents().map(({ type }) => type)
}

describe('a round', () => {
  it('tells what is known, is answered with what lacks, and ends with what was asked for', () => {
    const [layer, env] = node()
    layer.set('rack', ONE)
    tell(layer, B, delta())
    env.takeSent()
    env.advance(layer, 1000)
    const [syn] = sent(env) as [Syn]
    expect(syn).toEqual({
      ...{ tag: ENDPOINT_TAGS.syn, isShadow: false },
      digests: [
        { peer: SELF, generation: 5, version: 3 },
        { peer: B, generation: 5, version: 1 },
      ],
    })
    layer.onMessage(B, {
      ...{ tag: ENDPOINT_TAGS.ack, deltas: [delta({ base: 1, heartbeat: 2 })] },
      requests: [{ peer: SELF, generation: 5, version: 1 }],
    })
    expect(sent(env)).toEqual([
      {
        tag: ENDPOINT_TAGS.ack2,
        deltas: [delta({ peer: SELF, base: 1, heartbeat: 3, values: [{ key: 'rack', value: ONE, version: 2 }] })],
      },
    ])
  })
})

describe('an endpoint', () => {
  it('lives when it speaks itself, or its heartbeat rises; the first that others tell may be old', () => {
    const [layer, env] = node()
    tell(layer, C, delta(), delta({ peer: C }))
    expect([layer.statusOf(B), layer.statusOf(C), layer.statusOf(9 as PeerId)]).toEqual([
      'unreachable',
      'live',
      undefined,
    ])
    tell(layer, C, delta({ base: 1, heartbeat: 2 }))
    expect(layer.neighbours).toEqual([B, C])
    expect(types(env)).toEqual(['gossip-begun', 'endpoint-up', 'endpoint-up'])
  })

  it('is unreachable when its heartbeats stop, but not for the time in which we did not run', () => {
    const [layer, env] = node()
    tell(layer, B, delta())
    env.takeEvents()
    env.advance(layer, 4500)
    layer.onEvent({ type: 'lag' })
    env.advance(layer, 4500)
    expect(types(env)).toEqual([])
    env.advance(layer, 1500)
    expect([types(env), layer.statusOf(B), layer.sample(3)]).toEqual([['endpoint-down'], 'unreachable', []])
  })

  it('that starts anew is told to be another process', () => {
    const [layer, env] = node()
    tell(layer, B, delta({ values: [{ key: 'k', value: ONE, version: 1 }] }))
    expect(layer.get(B, 'k')).toEqual(ONE)
    env.takeEvents()
    tell(layer, C, delta({ generation: 6 }))
    expect(env.takeEvents()).toEqual([{ type: 'endpoint-up', peer: B, isRestart: true }])
    expect(layer.get(B, 'k')).toBeUndefined()
  })

  it('that was removed is in quarantine: old news does not bring it back, a new process does', () => {
    const [layer, env] = node([], { quarantineMs: 60_000 })
    tell(layer, B, delta())
    expect([layer.remove(B), layer.remove(B), layer.remove(SELF)]).toEqual([true, false, false])
    tell(layer, C, delta({ base: 1, heartbeat: 9 }), delta({ heartbeat: 10 }))
    expect([layer.statusOf(B), layer.neighbours]).toEqual(['gone', []])
    layer.onMessage(C, { tag: ENDPOINT_TAGS.syn, isShadow: false, digests: [{ peer: B, generation: 5, version: 10 }] })
    expect((sent(env).at(-1) as Ack).deltas.map(({ peer }) => peer)).toContain(B)
    env.advance(layer, 61_000)
    expect(layer.endpoints).toEqual([SELF])
    layer.remove(B)
    tell(layer, B, delta({ generation: 6 }))
    expect(layer.statusOf(B)).toBe('live')
  })
})

describe('a node', () => {
  it('outlives what others remember of its address, and the word that it is gone', () => {
    const [layer, env] = node()
    const own = (): number => {
      env.advance(layer, 1000)
      layer.onMessage(B, { tag: ENDPOINT_TAGS.syn, isShadow: false, digests: [] })
      return (sent(env).at(-1) as Ack).deltas[0]?.generation ?? Number.NaN
    }
    layer.onMessage(B, {
      tag: ENDPOINT_TAGS.syn,
      isShadow: false,
      digests: [{ peer: SELF, generation: 5, version: 900 }],
    })
    expect(own()).toBe(6)
    tell(layer, B, delta({ peer: SELF, generation: 8 }))
    expect(own()).toBe(9)
    tell(layer, B, delta({ peer: SELF, generation: 8, heartbeat: 999 }))
    expect(own()).toBe(9)
  })

  it('believes no generation that is far in the future, and takes the rest of the message', () => {
    const [layer] = node()
    tell(layer, C, delta({ generation: 40_000_000 }), delta({ peer: C }))
    expect(layer.endpoints).toEqual([SELF, C])
  })

  it('asks seeds before it is known, and then begins with what they know', () => {
    const [layer, env] = node([B, C])
    env.advance(layer, 40_000)
    const asked = sent(env)
    expect(asked.length).toBeGreaterThan(60)
    expect(asked.every((message) => (message as Syn).isShadow && (message as Syn).digests.length === 0)).toBe(true)
    layer.onMessage(B, {
      tag: ENDPOINT_TAGS.ack,
      requests: [],
      deltas: [delta({ peer: SELF, heartbeat: 77 }), delta()],
    })
    expect(env.takeEvents()).toEqual([
      { type: 'endpoint-up', peer: B, isRestart: false },
      { type: 'gossip-begun', generation: 6 },
    ])
  })

  it('answers one who asks in shadow with all it knows, and does not get to know it', () => {
    const [layer, env] = node()
    tell(layer, B, delta())
    layer.onMessage(C, { tag: ENDPOINT_TAGS.syn, isShadow: true, digests: [] })
    const [ack] = sent(env) as [Ack]
    expect([ack.requests, ack.deltas.map(({ peer }) => peer), layer.endpoints]).toEqual([[], [SELF, B], [SELF, B]])
  })

  it('that is a seed begins alone after a while, or at once when all seeds are asking', () => {
    const [alone, env] = node([SELF, B])
    env.advance(alone, 29_000)
    expect(types(env)).toEqual([])
    env.advance(alone, 2000)
    expect(types(env)).toEqual(['gossip-begun'])
    const [first, other] = node([SELF, B])
    first.onMessage(B, { tag: ENDPOINT_TAGS.syn, isShadow: true, digests: [] })
    expect(types(other)).toEqual(['gossip-begun'])
  })

  it('that leaves says so, and beats no more', () => {
    const [layer, env] = node()
    tell(layer, B, delta())
    layer.leave()
    env.advance(layer, 5000)
    expect(sent(env)).toMatchObject([{ tag: ENDPOINT_TAGS.ack2, deltas: [{ peer: SELF, values: [] }] }])
  })

  it('has bounded room, and throws away what makes no sense', () => {
    const [layer] = node([], { maxValues: 1, maxValueBytes: 4, maxEndpoints: 3 })
    layer.set('k', ONE)
    for (const [key, bytes] of [
      ['other', 1],
      ['k', 5],
      ['k'.repeat(129), 1],
    ] as const)
      expect(() => layer.set(key, new Uint8Array(bytes))).toThrow(RangeError)
    const value = { key: 'k', value: ONE, version: 1 }
    const bad: readonly Partial<EndpointDelta>[] = [
      { generation: -1 },
      { base: 0.5 },
      { heartbeat: Number.NaN },
      { values: [value, value] },
      { values: [{ ...value, version: 2 ** 52 }] },
      { values: [{ ...value, value: new Uint8Array(5) }] },
    ]
    for (const changes of bad) tell(layer, B, delta(changes))
    tell(layer, B, ...Array.from({ length: 4 }, () => delta()))
    layer.onMessage(B, { tag: ENDPOINT_TAGS.syn, isShadow: false, digests: [{ peer: B, generation: 0.5, version: 1 }] })
    expect([layer.refused, layer.endpoints]).toEqual([bad.length + 2, [SELF]])
  })
})
