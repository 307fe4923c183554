import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { RecordingEnv } from '../../../../hearsay/src/core/recording-env.ts'
import { Cyclon } from './cyclon.ts'
import { type AgedPeer, CYCLON_TAGS, type CyclonMessage } from './messages.ts'
import { type CyclonOptions, cyclonOptions } from './options.ts'

/** Creates node 0 with a view of peers that have the given ages. */
function node(ages: Readonly<Record<number, number>>, options: Partial<CyclonOptions> = {}): [Cyclon, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new Cyclon(env, options)
  layer.start()
  for (const [peer, age] of Object.entries(ages)) {
    layer.onMessage(1 as PeerId, { tag: CYCLON_TAGS.place, peers: [aged(Number(peer), age)] })
  }
  return [layer, env]
}

function aged(peer: number, age = 0): AgedPeer {
  return { peer: peer as PeerId, age }
}

function sent(env: RecordingEnv): (readonly [number, CyclonMessage])[] {
  return env.takeSent().map(({ to, message }) => [to, message as CyclonMessage] as const)
}

/** Advances to the next shuffle and returns its target and the offered peers' ages. */
function nextShuffle(layer: Cyclon, env: RecordingEnv): [number | undefined, Record<number, number>] {
  env.takeSent()
  env.advance(layer, 10_000)
  const [first] = sent(env)
  const peers = first === undefined ? [] : (first[1] as Extract<CyclonMessage, { peers: unknown }>).peers
  return [first?.[0], Object.fromEntries(peers.map(({ peer, age }) => [peer, age]))]
}

describe('a saved view', () => {
  it('can be exported and restored with its ages', () => {
    const [layer, env] = node({ 1: 3, 2: 9 })
    nextShuffle(layer, env)
    const next = new Cyclon(new RecordingEnv(), {}, undefined, [...layer.view, aged(0)])
    expect(next.view).toEqual([aged(1, 4)])
    expect(next.neighbors).toEqual([1])
  })
})

describe('a shuffle', () => {
  it('targets the oldest peer and removes it from the view', () => {
    const [layer, env] = node({ 1: 3, 2: 9, 3: 5 })
    expect(nextShuffle(layer, env)).toEqual([2, { 0: 0, 1: 4, 3: 6 }])
    expect(layer.neighbors).toEqual([1, 3])
    expect(nextShuffle(layer, env)).toEqual([3, { 0: 0, 1: 5 }]) // 2 did not reply
  })

  it('replaces the offered peers with the ones received', () => {
    const [layer, env] = node({ 1: 1, 2: 2, 3: 3, 4: 4 }, { viewSize: 4, shuffleSize: 3 })
    const [to, offered] = nextShuffle(layer, env)
    expect(to).toBe(4)
    layer.onMessage(4 as PeerId, { tag: CYCLON_TAGS.shuffleReply, peers: [aged(7), aged(8), aged(9)] })
    const kept = [1, 2, 3].filter((peer) => !(peer in offered))
    expect(kept).toHaveLength(1)
    expect(new Set(layer.neighbors)).toEqual(new Set([...kept, 7, 8, 9]))
  })

  it('ignores unsolicited and duplicate replies', () => {
    const [layer, env] = node({ 1: 1, 2: 2 })
    nextShuffle(layer, env)
    layer.onMessage(1 as PeerId, { tag: CYCLON_TAGS.shuffleReply, peers: [aged(7)] })
    expect(layer.neighbors).toEqual([1])
    layer.onMessage(2 as PeerId, { tag: CYCLON_TAGS.shuffleReply, peers: [aged(8)] })
    layer.onMessage(2 as PeerId, { tag: CYCLON_TAGS.shuffleReply, peers: [aged(9)] })
    expect(layer.neighbors).toEqual([1, 8])
  })

  it('is answered with peers from the view, excluding the requester and this node', () => {
    const [layer, env] = node({ 1: 1, 2: 2, 3: 3 })
    layer.onMessage(3 as PeerId, { tag: CYCLON_TAGS.shuffle, peers: [aged(0), aged(3), aged(5, 7)] })
    const [[to, reply] = [undefined, undefined]] = sent(env)
    expect(to).toBe(3)
    expect(reply).toEqual({ tag: CYCLON_TAGS.shuffleReply, peers: expect.arrayContaining([aged(1, 1), aged(2, 2)]) })
    expect(layer.neighbors).toEqual([1, 2, 3, 5])
  })

  it('accepts at most shuffleSize peers and clamps negative ages to zero', () => {
    const [layer, env] = node({ 1: 1 }, { shuffleSize: 4 })
    const many = Array.from({ length: 1000 }, (_, i) => aged(100 + i, -5))
    layer.onMessage(1 as PeerId, { tag: CYCLON_TAGS.shuffle, peers: many })
    expect(layer.neighbors).toHaveLength(5)
    const [, offered] = nextShuffle(layer, env)
    expect(Math.min(...Object.values(offered))).toBe(0)
  })
})

describe('a new node', () => {
  it('sends a join to its contact, which starts one random walk per view slot', () => {
    const [joining, joiningEnv] = node({})
    joining.join(5 as PeerId)
    expect(sent(joiningEnv)).toEqual([[5, { tag: CYCLON_TAGS.join }]])
    expect(joining.neighbors).toEqual([5])
    const [contact, env] = node({ 1: 1, 2: 2 }, { viewSize: 6, shuffleSize: 3 })
    contact.onMessage(9 as PeerId, { tag: CYCLON_TAGS.join })
    const walks = sent(env)
    expect(walks).toHaveLength(6)
    for (const [, walk] of walks) expect(walk).toEqual({ tag: CYCLON_TAGS.walk, newcomer: 9, hops: 5 })
  })

  it('replaces a peer at the end of each walk and receives that peer', () => {
    const [layer, env] = node({ 1: 4, 2: 4 }, { viewSize: 2, shuffleSize: 2 })
    layer.onMessage(1 as PeerId, { tag: CYCLON_TAGS.walk, newcomer: 9 as PeerId, hops: 0 })
    const [gone] = [1, 2].filter((peer) => !layer.neighbors.includes(peer as PeerId))
    expect(layer.neighbors).toContain(9)
    expect(sent(env)).toEqual([[9, { tag: CYCLON_TAGS.place, peers: [aged(gone as number, 4)] }]])
  })

  it('is added directly by a contact with an empty view', () => {
    const [layer, env] = node({})
    layer.onMessage(9 as PeerId, { tag: CYCLON_TAGS.join })
    expect(layer.neighbors).toEqual([9])
    expect(sent(env)).toEqual([[9, { tag: CYCLON_TAGS.place, peers: [aged(0)] }]])
  })

  it('is never added to its own view', () => {
    const [layer, env] = node({ 1: 1 })
    layer.join(env.self)
    layer.onMessage(1 as PeerId, { tag: CYCLON_TAGS.walk, newcomer: env.self, hops: 0 })
    expect(layer.neighbors).toEqual([1])
  })
})

describe('a peer', () => {
  it('is removed immediately when it is known to be gone', () => {
    const [layer] = node({ 1: 1, 2: 2 })
    layer.onEvent({ type: 'member-gone', member: { peer: 1 } } as never)
    layer.onEvent({ type: 'undeliverable', to: 2 } as never)
    expect(layer.neighbors).toEqual([])
  })

  it('appears at most once in a sample', () => {
    const [layer] = node({ 1: 1, 2: 2, 3: 3 })
    expect(layer.sample(2)).toHaveLength(2)
    expect(new Set(layer.sample(9))).toEqual(new Set([1, 2, 3]))
  })
})

describe('options', () => {
  it('are validated, and the error names the invalid one', () => {
    expect(() => cyclonOptions({ viewSize: 0 })).toThrow('cyclon.viewSize is 0')
    expect(() => cyclonOptions({ viewSize: 5 })).toThrow('cyclon.shuffleSize is 14, but must be at most viewSize (5)')
  })
})
