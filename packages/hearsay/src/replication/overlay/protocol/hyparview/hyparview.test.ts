import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../core/env.ts'
import { RecordingEnv } from '../../../../core/recording-env.ts'
import { HyParView } from './hyparview.ts'
import { HYPARVIEW_TAGS, type HyParViewMessage } from './messages.ts'
import { type HyParViewOptions, hyParViewOptions } from './options.ts'

const ACCEPTED = { tag: HYPARVIEW_TAGS.neighborReply, isAccepted: true } as const
const REJECTED = { tag: HYPARVIEW_TAGS.neighborReply, isAccepted: false } as const
const REQUEST = { tag: HYPARVIEW_TAGS.neighbor, isUrgent: false } as const
const URGENT = { tag: HYPARVIEW_TAGS.neighbor, isUrgent: true } as const
const DISCONNECT = { tag: HYPARVIEW_TAGS.disconnect, isLeaving: false } as const
const LEAVING = { tag: HYPARVIEW_TAGS.disconnect, isLeaving: true } as const
const ORIGIN = 90 as PeerId

/** Creates node 0 with neighbors 1, 2, 3… and passive peers 51, 52… */
function node(
  neighborCount: number,
  passiveCount = 0,
  options: Partial<HyParViewOptions> = {},
): [HyParView, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new HyParView(env, options)
  layer.start()
  for (let i = 1; i <= neighborCount; i++) layer.onMessage(i as PeerId, URGENT)
  const peers = Array.from({ length: passiveCount }, (_, i) => (51 + i) as PeerId)
  for (const peer of peers) layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffleReply, peers: [peer] })
  env.takeSent()
  env.takeEvents()
  return [layer, env]
}

/** Returns the messages sent, as [recipient, message] pairs. */
function sent(env: RecordingEnv): (readonly [number, HyParViewMessage])[] {
  return env.takeSent().map(({ to, message }) => [to, message as HyParViewMessage] as const)
}

/** Returns the passive peer that most recently received a neighbor request. */
function lastPassiveRequest(env: RecordingEnv): number | undefined {
  return sent(env).findLast(([to]) => to > 50)?.[0]
}

function undeliverable(to: number): Parameters<HyParView['onEvent']>[0] {
  const event = { type: 'undeliverable', to: to as PeerId, message: REQUEST, reason: 'refused', refused: true }
  return event
}

describe('a node that learns of many members at once', () => {
  it('connects to about as many as its active view holds', () => {
    const env = new RecordingEnv()
    const contacts = { liveCount: 1, randomLive: () => undefined }
    const layer = new HyParView(env, { activeSize: 24 }, contacts)
    while (contacts.liveCount < 1000) {
      const event = { type: 'member-joined', member: { peer: contacts.liveCount++ } }
      layer.onEvent(event)
    }
    env.advance(layer, 1)
    const requests = sent(env).filter(([, { tag }]) => tag === HYPARVIEW_TAGS.neighbor).length
    expect(requests).toBeGreaterThan(10)
    expect(requests).toBeLessThan(40)
  })
})

describe('a node whose only known members may be dead', () => {
  it('rejoins through one immediately and then periodically', () => {
    const env = new RecordingEnv()
    const layer = new HyParView(env, {}, { liveCount: 2, randomLive: () => 7 as PeerId })
    layer.start()
    layer.join(7 as PeerId)
    const joins = (): number => sent(env).filter(([, { tag }]) => tag === HYPARVIEW_TAGS.join).length
    expect(joins()).toBe(1)
    for (let i = 0; i < 100; i++) layer.onEvent(undeliverable(7))
    expect(joins()).toBe(1)
    env.advance(layer, 2000)
    expect(joins()).toBe(1)
  })
})

describe('a joining node', () => {
  it('adds its contact as a neighbor and sends a join', () => {
    const [layer, env] = node(0)
    layer.join(7 as PeerId)
    expect(sent(env)).toEqual([[7, { tag: HYPARVIEW_TAGS.join }]])
    expect(env.takeEvents()).toEqual([{ type: 'neighbor', peer: 7, isUp: true }])
    expect(layer.neighbors).toEqual([7])
  })

  it('does not join itself', () => {
    const [layer, env] = node(0)
    layer.join(env.self)
    expect(layer.neighbors).toEqual([])
    expect(sent(env)).toEqual([])
  })
})

describe('a contact', () => {
  it('adds the new node and starts a walk through each other neighbor', () => {
    const [layer, env] = node(3)
    layer.onMessage(9 as PeerId, { tag: HYPARVIEW_TAGS.join })
    const walk = { tag: HYPARVIEW_TAGS.forwardJoin, newcomer: 9, hops: 6 }
    expect(sent(env)).toEqual([1, 2, 3].map((peer) => [peer, walk]))
    expect(layer.neighbors).toEqual([1, 2, 3, 9])
  })

  it('with a full view moves a random neighbor to the passive view', () => {
    const [layer, env] = node(5)
    layer.onMessage(9 as PeerId, { tag: HYPARVIEW_TAGS.join })
    const [dropped] = layer.passivePeers
    expect(sent(env)[0]).toEqual([dropped, DISCONNECT])
    expect(layer.neighbors).toContain(9)
    expect(layer.neighbors).not.toContain(dropped)
    expect(env.takeEvents()).toEqual([
      { type: 'neighbor', peer: dropped, isUp: false },
      { type: 'neighbor', peer: 9, isUp: true },
    ])
  })
})

describe('a forward-join walk', () => {
  const walk = (hops: number): HyParViewMessage => ({ tag: HYPARVIEW_TAGS.forwardJoin, newcomer: 9 as PeerId, hops })

  it('is forwarded to another neighbor with one hop less', () => {
    const [layer, env] = node(2)
    layer.onMessage(1 as PeerId, walk(5))
    expect(sent(env)).toEqual([[2, walk(4)]])
    expect(layer.passivePeers).toEqual([])
  })

  it('adds the new node to the passive view when passiveWalk hops remain', () => {
    const [layer] = node(2)
    layer.onMessage(1 as PeerId, walk(3))
    expect(layer.passivePeers).toEqual([9])
  })

  it.each([
    ['no hops remain', 3, 0],
    ['there is no other neighbor', 1, 6],
  ])('ends when %s, and the new node is added and notified', (_why, neighborCount, hops) => {
    const [layer, env] = node(neighborCount)
    layer.onMessage(1 as PeerId, walk(hops))
    expect(layer.neighbors).toContain(9)
    expect(sent(env)).toEqual([[9, URGENT]])
  })

  it('is clamped to this node’s own walk length', () => {
    const [layer, env] = node(2)
    layer.onMessage(1 as PeerId, walk(1e9))
    expect(sent(env)).toEqual([[2, walk(5)]])
  })

  it('from a non-neighbor is answered with a disconnect', () => {
    const [layer, env] = node(2)
    layer.onMessage(33 as PeerId, walk(4))
    expect(sent(env)[0]).toEqual([33, DISCONNECT])
  })

  it('for this node itself is dropped', () => {
    const [layer, env] = node(2)
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.forwardJoin, newcomer: env.self, hops: 0 })
    expect(sent(env)).toEqual([])
    expect(layer.neighbors).toEqual([1, 2])
  })
})

describe('a neighbor request', () => {
  it('is accepted if the view has room or the request is urgent, and rejected otherwise', () => {
    const [layer, env] = node(4)
    layer.onMessage(8 as PeerId, REQUEST)
    layer.onMessage(9 as PeerId, REQUEST)
    expect(sent(env).slice(0, 2)).toEqual([
      [8, ACCEPTED],
      [9, REJECTED],
    ])
    expect(layer.passivePeers).toEqual([9]) // it is alive and has a free slot
    layer.onMessage(9 as PeerId, URGENT)
    expect(layer.neighbors).toContain(9)
    expect(layer.neighbors).toHaveLength(5)
  })

  it('is accepted from an existing neighbor', () => {
    const [layer, env] = node(5)
    layer.onMessage(3 as PeerId, REQUEST)
    expect(sent(env)).toEqual([[3, ACCEPTED]])
  })

  it('that is rejected triggers a probe of all neighbors, at most once per shuffle', () => {
    const [layer, env] = node(5)
    layer.onMessage(8 as PeerId, REQUEST)
    expect(sent(env)).toEqual([[8, REJECTED], ...[1, 2, 3, 4, 5].map((peer) => [peer, REQUEST])])
    layer.onMessage(9 as PeerId, REQUEST)
    expect(sent(env)).toEqual([[9, REJECTED]])
    for (const peer of [1, 2, 3]) layer.onEvent(undeliverable(peer)) // previously undetected failures
    expect(layer.neighbors).toEqual([4, 5])
    env.advance(layer, 10_000)
    for (const peer of [4, 5, 8, 9, 10]) layer.onMessage(peer as PeerId, URGENT)
    env.takeSent()
    layer.onMessage(11 as PeerId, REQUEST)
    expect(sent(env).filter(([, message]) => message === REJECTED || message.tag === REQUEST.tag).length).toBe(5)
  })
})

describe('a closed connection', () => {
  it('triggers a probe only if the peer is a neighbor', () => {
    const [layer, env] = node(2)
    layer.onEvent({ type: 'connection', peer: 2 as PeerId, isOpen: false } as never)
    layer.onEvent({ type: 'connection', peer: 7 as PeerId, isOpen: false } as never)
    layer.onEvent({ type: 'connection', peer: 1 as PeerId, isOpen: true } as never)
    expect(sent(env)).toEqual([[2, REQUEST]])
    expect(layer.neighbors).toEqual([1, 2])
  })
})

describe('saved views', () => {
  it('are restored without sending messages or emitting events', () => {
    const env = new RecordingEnv()
    const views = { neighbors: [0, 1, 2, 3, 4, 5, 6], passivePeers: [0, 1, 51, 52] } as never
    const layer = new HyParView(env, {}, undefined, views)
    layer.start()
    expect(layer.neighbors).toEqual([1, 2, 3, 4, 5])
    expect(layer.passivePeers).toEqual([51, 52])
    expect([env.takeSent(), env.takeEvents()]).toEqual([[], []])
  })
})

describe('a small isolated group', () => {
  it('sends an urgent request if all requests since the last shuffle were rejected', () => {
    const [layer, env] = node(1, 2)
    const requestTargets = (): number[] =>
      sent(env).flatMap(([to, message]) => (message.tag === REQUEST.tag ? [to] : []))
    layer.onMessage(51 as PeerId, REJECTED) // it was asked as soon as it entered the passive view
    for (let [to] = requestTargets(); to !== undefined; [to] = requestTargets()) layer.onMessage(to as PeerId, REJECTED)
    env.advance(layer, 10_000)
    expect(sent(env)).toContainEqual([expect.toBeOneOf([51, 52]), URGENT])
  })
})

describe('a failed neighbor', () => {
  it('is replaced by a passive peer', () => {
    const [layer, env] = node(5, 1)
    layer.onEvent(undeliverable(2))
    expect(env.takeEvents()).toEqual([{ type: 'neighbor', peer: 2, isUp: false }])
    expect(sent(env)).toEqual([51, 1, 3, 4, 5].map((peer) => [peer, REQUEST])) // the other neighbors are probed too
    layer.onMessage(51 as PeerId, ACCEPTED)
    expect(layer.neighbors).toEqual([1, 3, 4, 5, 51])
    expect(layer.passivePeers).toEqual([])
  })

  it('is replaced by the next passive peer if one is dead, rejects or times out', () => {
    const [layer, env] = node(5, 3)
    const asked = (): number => lastPassiveRequest(env) as number
    layer.onEvent(undeliverable(2))
    const first = asked()
    layer.onEvent(undeliverable(first))
    const second = asked()
    layer.onMessage(second as PeerId, REJECTED)
    const third = asked()
    expect(new Set([first, second, third])).toEqual(new Set([51, 52, 53]))
    env.advance(layer, 2001)
    expect(layer.passivePeers).toEqual([second]) // a peer that rejects stays in the passive view
    expect(sent(env)).toEqual([])
  })

  it('triggers an urgent request if it was the last neighbor', () => {
    const [layer, env] = node(1, 1)
    layer.onMessage(51 as PeerId, REJECTED) // it was asked as soon as it entered the passive view
    layer.onEvent({ type: 'member-gone', member: { peer: 1 } } as never)
    env.advance(layer, 10_000)
    expect(sent(env)).toContainEqual([51, URGENT])
  })

  it('is not replaced until the next shuffle after five rejections', () => {
    const [layer, env] = node(5, 20)
    layer.onEvent(undeliverable(2))
    let rejections = 0
    for (
      let asked = lastPassiveRequest(env);
      asked !== undefined && rejections < 100;
      asked = lastPassiveRequest(env)
    ) {
      layer.onMessage(asked as PeerId, REJECTED)
      rejections++
    }
    expect(rejections).toBe(5)
    env.advance(layer, 10_000)
    expect(sent(env)).toContainEqual([expect.any(Number), REQUEST])
  })
})

describe('a neighbor that disconnects', () => {
  it('moves to the passive view, and a replacement is requested', () => {
    const [layer, env] = node(5, 1)
    layer.onMessage(4 as PeerId, DISCONNECT)
    expect(layer.neighbors).toEqual([1, 2, 3, 5])
    expect(layer.passivePeers).toContain(4)
    expect(sent(env)).toHaveLength(1)
  })

  it('is removed from both views if it is leaving', () => {
    const [layer] = node(5)
    layer.onMessage(4 as PeerId, LEAVING)
    expect(layer.passivePeers).toEqual([])
    expect(layer.neighbors).toEqual([1, 2, 3, 5])
  })
})

describe('a leaving node', () => {
  it('notifies its neighbors and then stays silent', () => {
    const [layer, env] = node(2)
    layer.leave()
    expect(sent(env)).toEqual([
      [1, LEAVING],
      [2, LEAVING],
    ])
    layer.onMessage(3 as PeerId, URGENT)
    layer.join(4 as PeerId)
    layer.onEvent(undeliverable(1))
    env.advance(layer, 60_000)
    expect(sent(env)).toEqual([])
    expect(layer.neighbors).toEqual([])
  })
})

describe('a shuffle', () => {
  const hasFour = (peers: readonly PeerId[]): boolean => new Set(peers).size === 4

  it('sends active and passive peers to each neighbor in turn', () => {
    const [layer, env] = node(5, 10)
    env.advance(layer, 50_000)
    const shuffles = sent(env).filter(([, { tag }]) => tag === HYPARVIEW_TAGS.shuffle)
    expect(shuffles).toHaveLength(5)
    expect(new Set(shuffles.map(([to]) => to))).toEqual(new Set([1, 2, 3, 4, 5]))
    for (const [to, shuffle] of shuffles) {
      expect(shuffle).toMatchObject({ origin: 0, hops: 6 })
      const { peers } = shuffle as Extract<HyParViewMessage, { readonly peers: readonly PeerId[] }>
      expect(peers).not.toContain(to)
      expect(peers.filter((peer) => peer <= 5)).toHaveLength(3)
      expect(peers.filter((peer) => peer > 50)).toHaveLength(4)
    }
  })

  it('backs off while the active view is stable and resets when a neighbor leaves', () => {
    const [layer, env] = node(5, 10, { maxShuffleIntervalMs: 80_000 })
    const counted = (ms: number): number => {
      env.advance(layer, ms)
      return sent(env).filter(([, { tag }]) => tag === HYPARVIEW_TAGS.shuffle).length
    }
    expect(counted(150_000)).toBe(4) // within 10 s, then 20, 40 and 80 s later
    expect(counted(800_000)).toBe(10)
    layer.onMessage(1 as PeerId, LEAVING)
    expect(counted(10_000)).toBe(1)
  })

  it('is skipped if every member is already a neighbor', () => {
    const env = new RecordingEnv()
    const layer = new HyParView(env, {}, { liveCount: 4, randomLive: () => 1 as PeerId })
    layer.start()
    for (const peer of [1, 2, 3] as PeerId[]) layer.onMessage(peer, URGENT)
    env.takeSent()
    env.advance(layer, 100_000)
    expect(sent(env)).toEqual([])
  })

  it('is forwarded while hops remain, and then answered directly to its origin', () => {
    const [layer, env] = node(3, 10)
    const peers = [61, 62, 63] as PeerId[]
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffle, origin: ORIGIN, hops: 3, peers })
    expect(sent(env)).toEqual([[expect.any(Number), { tag: HYPARVIEW_TAGS.shuffle, origin: ORIGIN, hops: 2, peers }]])
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffle, origin: ORIGIN, hops: 1, peers })
    expect(sent(env)).toEqual([[ORIGIN, { tag: HYPARVIEW_TAGS.shuffleReply, peers: expect.toSatisfy(hasFour) }]])
    expect(layer.passivePeers).toEqual(expect.arrayContaining([ORIGIN, 61, 62, 63]))
  })

  it('evicts the offered peers first', () => {
    const [layer, env] = node(5, 4, { passiveSize: 4 })
    env.advance(layer, 10_000)
    env.takeSent()
    layer.onMessage(ORIGIN, { tag: HYPARVIEW_TAGS.shuffleReply, peers: [70, 71] as PeerId[] })
    expect(layer.passivePeers).toHaveLength(4)
    expect(layer.passivePeers).toEqual(expect.arrayContaining([70, 71]))
  })

  it('accepts no more peers than this node would send', () => {
    const [layer] = node(5)
    const peers = Array.from({ length: 5000 }, (_, i) => (100 + i) as PeerId)
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffleReply, peers })
    expect(layer.passivePeers).toHaveLength(8)
  })

  it('is truncated to this node’s own size before it is forwarded', () => {
    const [layer, env] = node(3)
    const peers = Array.from({ length: 5000 }, (_, i) => (100 + i) as PeerId)
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffle, origin: ORIGIN, hops: 3, peers })
    expect(sent(env)).toMatchObject([[expect.any(Number), { hops: 2, peers: peers.slice(0, 8) }]])
  })

  it('never adds this node or a neighbor to the passive view', () => {
    const [layer] = node(5)
    layer.onMessage(1 as PeerId, { tag: HYPARVIEW_TAGS.shuffleReply, peers: [0, 3, 3, 70, 70] as PeerId[] })
    expect(layer.passivePeers).toEqual([70])
  })
})

describe('options', () => {
  it('are validated, and the error names the invalid one', () => {
    expect(() => hyParViewOptions({ activeSize: 0 })).toThrow(
      'hyparview.activeSize is 0, but must be an integer from 1',
    )
    expect(() => hyParViewOptions({ passiveWalk: 7 })).toThrow(
      'hyparview.passiveWalk is 7, but must be at most activeWalk (6)',
    )
    expect(() => hyParViewOptions({ activSize: 5 } as object)).toThrow('did you mean "activeSize"?')
  })
})
