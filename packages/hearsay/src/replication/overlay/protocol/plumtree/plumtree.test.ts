import { VarintReader } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../core/env.ts'
import type { Addresses } from '../../../../core/fields.ts'
import type { DeliveredEvent } from '../../../../core/ports.ts'
import { readMessage, writeMessage } from '../../../../core/protocol.ts'
import { RecordingEnv, type RecordingOptions } from '../../../../core/recording-env.ts'
import { type Announcement, PLUMTREE_TAGS, type PlumtreeMessage } from './messages.ts'
import { type PlumtreeOptions, plumtreeOptions } from './options.ts'
import { Plumtree } from './plumtree.ts'
import { PLUMTREE_PROTOCOL } from './protocol.ts'

const PRUNE = { tag: PLUMTREE_TAGS.prune } as const
const PAYLOAD = Uint8Array.of(7)

/** Creates node 0 with the eager neighbors 1, 2, 3, … */
function node(
  neighbors: number,
  options: Partial<PlumtreeOptions> = {},
  recording: RecordingOptions = {},
): [Plumtree, RecordingEnv] {
  const env = new RecordingEnv(recording)
  const peers = Array.from({ length: neighbors }, (_, i) => (i + 1) as PeerId)
  const layer = new Plumtree(env, { neighbors: peers, sample: () => [] }, options)
  layer.start()
  return [layer, env]
}

function gossip(id: number, hops = 1, payload = PAYLOAD): PlumtreeMessage {
  return { tag: PLUMTREE_TAGS.gossip, id, hops, payload }
}

function ihave(...messages: readonly Announcement[]): PlumtreeMessage {
  return { tag: PLUMTREE_TAGS.ihave, messages }
}

function sent(env: RecordingEnv): (readonly [number, PlumtreeMessage])[] {
  return env.takeSent().map(({ to, message }) => [to, message as PlumtreeMessage] as const)
}

/** Returns whether a message is the empty broadcast that rebuilds the tree. */
function isBuilding(message: PlumtreeMessage): boolean {
  return message.tag === PLUMTREE_TAGS.gossip && message.payload.length === 0
}

function roundTrip(message: PlumtreeMessage): PlumtreeMessage {
  const bytes: number[] = []
  const sink = { byte: (byte: number) => bytes.push(byte), raw: (raw: Uint8Array) => bytes.push(...raw) }
  writeMessage(sink, PLUMTREE_PROTOCOL, message, {} as Addresses)
  return readMessage(new VarintReader(Uint8Array.from(bytes)), PLUMTREE_PROTOCOL, {} as Addresses)
}

function delivered(env: RecordingEnv): number[] {
  return env.takeEvents().map((event) => (event as DeliveredEvent).id)
}

describe('broadcast', () => {
  it('sends a local message to all eager neighbors and delivers it locally', () => {
    const [layer, env] = node(2)
    const id = layer.broadcast(PAYLOAD)
    expect(Number.isSafeInteger(id)).toBe(true)
    expect(sent(env)).toEqual([
      [1, gossip(id, 1)],
      [2, gossip(id, 1)],
    ])
    expect(env.takeEvents()).toEqual([{ type: 'delivered', id, from: 0, hops: 0, payload: PAYLOAD }])
  })

  it('forwards a message to all eager neighbors but its sender, with one more hop', () => {
    const [layer, env] = node(3)
    layer.onMessage(2 as PeerId, gossip(5, 4))
    expect(sent(env)).toEqual([
      [1, gossip(5, 5)],
      [3, gossip(5, 5)],
    ])
    expect(delivered(env)).toEqual([5])
  })

  it('forwards a message with the highest possible hop count in a form that its neighbors can decode', () => {
    const [layer, env] = node(2)
    layer.onMessage(2 as PeerId, roundTrip(gossip(5, Number.MAX_SAFE_INTEGER - 2 ** 20)))
    expect(sent(env).map(([, message]) => roundTrip(message))).toEqual([gossip(5, 65_535)])
  })

  it('delivers a duplicate once and prunes the second link', () => {
    const [layer, env] = node(3)
    layer.onMessage(2 as PeerId, gossip(5))
    env.takeSent()
    layer.onMessage(3 as PeerId, gossip(5))
    expect([sent(env), delivered(env)]).toEqual([[], [5]])
    env.advance(layer, 200)
    expect(sent(env)).toEqual([[3, PRUNE]])
    expect([[...layer.eager], [...layer.lazy]]).toEqual([[1, 2], [3]])
    expect(layer.counters).toMatchObject({ duplicates: 1, prunes: 1 })
  })

  it('prunes only for the lowest-ranked of several concurrent messages', () => {
    const [layer, env] = node(3)
    for (const id of [70, 50, 60]) layer.onMessage(1 as PeerId, gossip(id))
    env.takeSent()
    layer.onMessage(2 as PeerId, gossip(70))
    layer.onMessage(3 as PeerId, gossip(50))
    env.advance(layer, 1000)
    expect(sent(env)).toEqual([[3, PRUNE]])
  })

  it('prunes immediately when settleMs is 0', () => {
    const [layer, env] = node(3, { settleMs: 0 })
    layer.onMessage(2 as PeerId, gossip(5))
    env.takeSent()
    layer.onMessage(3 as PeerId, gossip(5))
    expect(sent(env)).toEqual([[3, PRUNE]])
  })

  it('sends a message that does not fit in a packet over a stream', () => {
    const sizeOf = (message: { readonly tag: number }): number =>
      ((message as { payload?: Uint8Array }).payload?.length ?? 0) + 20
    const [layer, env] = node(1, {}, { sizeOf })
    layer.broadcast(new Uint8Array(1000))
    layer.broadcast(new Uint8Array(2000))
    expect(env.takeSent().map(({ channel }) => channel)).toEqual(['datagram', 'stream'])
  })
})

describe('announcements', () => {
  it('are batched, and are all that a lazy neighbor receives', () => {
    const [layer, env] = node(2)
    layer.onMessage(2 as PeerId, PRUNE)
    const ids = [layer.broadcast(PAYLOAD), layer.broadcast(PAYLOAD)]
    expect(sent(env).map(([to]) => to)).toEqual([1, 1])
    env.advance(layer, 50)
    expect(sent(env)).toEqual([[2, ihave(...ids.map((id) => ({ id, hops: 1 })))]])
    env.advance(layer, 1000)
    expect(sent(env)).toEqual([])
  })

  it('have no effect if the message has arrived or arrives in time', () => {
    const [layer, env] = node(3)
    layer.onMessage(1 as PeerId, gossip(5))
    layer.onMessage(2 as PeerId, ihave({ id: 5, hops: 2 }, { id: 6, hops: 2 }))
    expect(layer.missing).toBe(1)
    layer.onMessage(1 as PeerId, gossip(6))
    env.takeSent()
    env.advance(layer, 5000)
    expect([layer.missing, sent(env)]).toEqual([0, []])
  })

  it('of a missing message cause a graft to each announcer in turn', () => {
    const [layer, env] = node(3)
    layer.onMessage(2 as PeerId, PRUNE)
    layer.onMessage(3 as PeerId, PRUNE)
    layer.onMessage(2 as PeerId, ihave({ id: 5, hops: 2 }))
    layer.onMessage(3 as PeerId, ihave({ id: 5, hops: 2 }))
    env.advance(layer, 299)
    expect(sent(env)).toEqual([])
    env.advance(layer, 1)
    expect(sent(env)).toEqual([[2, { tag: PLUMTREE_TAGS.graft, id: 5 }]])
    expect([...layer.eager]).toEqual([1, 2])
    env.advance(layer, 150)
    expect(sent(env)).toEqual([[3, { tag: PLUMTREE_TAGS.graft, id: 5 }]])
    env.advance(layer, 150)
    expect([layer.missing, sent(env)]).toEqual([0, []])
  })

  it('from a non-neighbor are ignored', () => {
    const [layer, env] = node(1)
    layer.onMessage(9 as PeerId, ihave({ id: 5, hops: 1 }))
    expect(layer.missing).toBe(0)
    env.advance(layer, 5000)
    expect(sent(env)).toEqual([])
  })

  it('are tracked only up to a limit', () => {
    const [layer] = node(1)
    for (let i = 0; i < 500; i++) {
      layer.onMessage(1 as PeerId, ihave(...Array.from({ length: 1000 }, (_, j) => ({ id: i * 1000 + j, hops: 1 }))))
    }
    expect(layer.missing).toBe(10_000)
  })
})

describe('graft', () => {
  it('adds the link to the tree and returns the requested message', () => {
    const [layer, env] = node(2)
    layer.onMessage(2 as PeerId, PRUNE)
    const id = layer.broadcast(PAYLOAD)
    env.takeSent()
    layer.onMessage(2 as PeerId, { tag: PLUMTREE_TAGS.graft, id })
    expect(sent(env)).toEqual([[2, gossip(id, 1)]])
    expect([...layer.eager]).toEqual([1, 2])
  })

  it('for an unknown message returns nothing', () => {
    const [layer, env] = node(1)
    layer.onMessage(1 as PeerId, { tag: PLUMTREE_TAGS.graft, id: 99 })
    expect(sent(env)).toEqual([])
  })
})

describe('tree optimization', () => {
  it('switches to a link that announced a much shorter path', () => {
    const [layer, env] = node(3)
    layer.onMessage(3 as PeerId, PRUNE)
    layer.onMessage(3 as PeerId, ihave({ id: 5, hops: 2 }))
    layer.onMessage(1 as PeerId, gossip(5, 9))
    expect(sent(env).filter(([, { tag }]) => tag !== PLUMTREE_TAGS.gossip)).toEqual([
      [3, { tag: PLUMTREE_TAGS.graft }],
      [1, PRUNE],
    ])
    expect([[...layer.eager], [...layer.lazy]]).toEqual([[2, 3], [1]])
  })

  it('keeps the current link if the other path is only slightly shorter', () => {
    const [layer, env] = node(3)
    layer.onMessage(3 as PeerId, PRUNE)
    layer.onMessage(3 as PeerId, ihave({ id: 5, hops: 3 }))
    layer.onMessage(1 as PeerId, gossip(5, 9))
    expect(sent(env).every(([, { tag }]) => tag === PLUMTREE_TAGS.gossip)).toBe(true)
  })
})

describe('a message that took three hops', () => {
  const built = (neighbors: number, liveCount: number): number => {
    const env = new RecordingEnv()
    const peers = Array.from({ length: neighbors }, (_, i) => (i + 1) as PeerId)
    const layer = new Plumtree(env, { neighbors: peers, sample: () => [] }, {}, { liveCount })
    layer.start()
    layer.onMessage(1 as PeerId, gossip(5, 2))
    env.advance(layer, 10_000)
    expect(sent(env).filter(([, message]) => isBuilding(message))).toEqual([])
    layer.onMessage(1 as PeerId, gossip(6, 3))
    env.advance(layer, 3000)
    return sent(env).filter(([, message]) => isBuilding(message)).length
  }

  it('triggers a rebuild if all members are neighbors, where two hops suffice', () => {
    expect(built(3, 4)).toBe(3)
  })

  it('triggers no rebuild if some members are not neighbors', () => {
    expect(built(3, 5)).toBe(0)
  })
})

describe('the stream channel', () => {
  it('carries all messages, so that a failed neighbor is noticed', () => {
    const [layer, env] = node(2, { channel: 'stream' })
    layer.broadcast(PAYLOAD)
    expect(env.takeSent().map(({ channel }) => channel)).toEqual(['stream', 'stream'])
    expect(() => plumtreeOptions({ channel: 'pigeon' as never })).toThrow('plumtree.channel is "pigeon"')
  })
})

describe('neighbor changes', () => {
  it('add a new neighbor to the tree and remove a departed one completely', () => {
    const [layer, env] = node(1)
    layer.onEvent({ type: 'neighbor', peer: 2, isUp: true } as never)
    expect([...layer.eager]).toEqual([1, 2])
    layer.onMessage(2 as PeerId, ihave({ id: 5, hops: 1 }))
    layer.onEvent({ type: 'neighbor', peer: 2, isUp: false } as never)
    expect([...layer.eager]).toEqual([1])
    env.advance(layer, 5000)
    expect([layer.missing, sent(env)]).toEqual([0, []])
    layer.onMessage(2 as PeerId, { tag: PLUMTREE_TAGS.graft })
    expect([...layer.eager]).toEqual([1])
  })
})

describe('plumtreeOptions', () => {
  it('validates options and names the invalid one', () => {
    expect(() => plumtreeOptions({ graftTimeoutMs: 0 })).toThrow('plumtree.graftTimeoutMs is 0')
    expect(() => plumtreeOptions({ optimizationThreshold: 1.5 })).toThrow(
      'plumtree.optimizationThreshold is 1.5, but must be an integer',
    )
  })
})
