import { describe, expect, it } from 'vitest'
import type { Env, PeerId } from '../../../core/env.ts'
import type { QuorumLease } from '../../../core/ports.ts'
import { closedStatus, type RingPeers } from './ownership.ts'
import type { RingEvent, RingMessage, RingStatus } from './protocol.ts'
import { RingLayer } from './ring-layer.ts'

const [OLD, OTHER, UNKNOWN] = [1, 2, 3] as [PeerId, PeerId, PeerId]
const SHARD = 7
const TIMEOUT_MS = 10_000
const MAX_PAUSE_MS = 4000
const CLAIM = { weight: 1, claims: [{ shard: SHARD, generation: 1 }] }
const NEWCOMER = { members: [{ instance: UNKNOWN, version: 1 }] }

/** One member with scripted peers, for orders of messages that a network rarely produces. It serves all but `SHARD`. */
function createMember(lease?: QuorumLease) {
  const sent: (RingStatus & { to: PeerId })[] = []
  const events: RingEvent[] = []
  let now = 0
  let timer: { at: number; key: number } | undefined
  const env = {
    now: () => now,
    send: (to: PeerId, status: RingStatus) => sent.push({ ...status, to }),
    emit: (event: RingEvent) => events.push(event),
    setTimer: (delayMs: number, _: number, key: number) => (timer = { at: now + delayMs, key }).key,
    clearTimer: () => (timer = undefined),
  } as unknown as Env<RingMessage, RingEvent>
  const peers = { neighbors: [OLD, OTHER], instanceOf: Number, nameOf: String, locationOf: () => ({ zone: '' }) }
  const layer = new RingLayer(env, peers as unknown as RingPeers, 'self', () => MAX_PAUSE_MS)
  for (const peer of peers.neighbors) layer.onEvent({ type: 'member-joined', member: { peer } } as never)
  const ownership = layer.open('ring', 1, TIMEOUT_MS, lease)
  const advance = (ms: number): void => {
    const end = now + ms
    while (timer !== undefined && timer.at <= end) {
      const { at, key } = timer
      now = at
      timer = undefined
      layer.onTimer(0, key)
      if (events.at(-1)?.type === 'flush-due') ownership.flush([])
    }
    now = end
  }
  /** Delivers a status that confirms the last one that was sent, unless `fields` say otherwise. */
  const hear = (from: PeerId, version: number, fields: Partial<RingStatus> = {}): void => {
    advance(0)
    layer.onMessage(from, { ...closedStatus('ring', version, sent.at(-1)?.version ?? 0), isOpen: true, ...fields })
  }
  const report = (type: 'member-joined' | 'member-gone', peer: PeerId): void =>
    layer.onEvent({ type, member: { peer } } as never)
  const pause = (): void => layer.onEvent({ type: 'lag', ms: MAX_PAUSE_MS })
  ownership.onJoined()
  hear(OLD, 1, CLAIM)
  hear(OTHER, 1)
  const kept = [0, 1, 2, 3, 4, 5].find((shard) => ownership.serves(shard)) as number
  expect([ownership.isReady, ownership.serves(SHARD), kept]).toEqual([true, false, expect.any(Number)])
  return { layer, ownership, sent, events, kept, advance, hear, report, pause }
}

/** One of 41 members, all of which have answered it with version 1, but with no digest. */
function createLargeRing() {
  const sent = new Map<PeerId, RingStatus & { channel: string }>()
  const clock = { now: 0 }
  const send = (to: PeerId, status: RingStatus, channel: string): unknown => sent.set(to, { ...status, channel })
  const env = { now: () => clock.now, send, emit() {}, setTimer() {}, clearTimer() {} }
  const neighbors = Array.from({ length: 40 }, (_, i) => (i + 1) as PeerId)
  const peers = { neighbors, instanceOf: Number, nameOf: String, locationOf: () => ({ zone: '' }) }
  const layer = new RingLayer(env as never, peers as never, 'self', () => MAX_PAUSE_MS)
  const ownership = layer.open('ring', 1, TIMEOUT_MS)
  /** Delivers a status that asks for a reply, and returns the reply. */
  const ask = (from: PeerId, fields: Partial<RingStatus> = {}): RingStatus & { channel: string } => {
    layer.onMessage(from, { ...closedStatus('ring', 1, 0), isOpen: true, wantsReply: true, ...fields })
    ownership.flush([])
    return sent.get(from) as RingStatus & { channel: string }
  }
  ownership.onJoined()
  for (const peer of neighbors) ask(peer)
  return { ownership, sent, clock, ask, digest: ask(OLD).digest }
}

describe('ownership in a large ring', () => {
  it('confirms a peer without a list only if that peer knows the same members and versions', () => {
    const { ask, digest } = createLargeRing()
    expect(ask(OLD)).toMatchObject({ seen: 0, members: [], channel: 'datagram' })
    expect(ask(OLD, { digest })).toMatchObject({ seen: 1, members: [], channel: 'datagram' })
    ask(OTHER, { version: 2 })
    expect(ask(OLD, { digest })).toMatchObject({ seen: 0, members: [] })
  })

  it('sends the list on a connection if the digests keep differing', () => {
    const { ask, clock } = createLargeRing()
    for (clock.now = 500; clock.now < 2000; clock.now += 500) expect(ask(OLD).seen).toBe(0)
    expect(ask(OLD)).toMatchObject({ seen: 1, members: { length: 39 }, channel: 'connection' })
  })

  it('sends the list when it closes, except to the peers that know it', () => {
    const { ownership, sent, ask, digest } = createLargeRing()
    ask(OLD, { digest })
    ownership.close()
    expect(sent.get(OLD)).toMatchObject({ isOpen: false, members: [] })
    expect(sent.get(OTHER)).toMatchObject({ isOpen: false, members: { length: 39 }, channel: 'connection' })
  })
})

describe('ownership', () => {
  it('asks a peer again that the quorum no longer keeps apart', () => {
    const apart = new Set<PeerId>()
    const lease = { term: 1, lineage: 5, knowsAllHolders: true, isApart: (peer: PeerId) => apart.has(peer) }
    const { ownership, sent, advance, hear } = createMember(lease as QuorumLease)
    apart.add(OTHER)
    hear(OTHER, 2, { cluster: 5 })
    advance(5000)
    expect(ownership.members).toMatchObject([{ peer: OLD }])
    apart.clear()
    sent.length = 0
    ownership.onLease()
    advance(1000)
    expect(sent[0]).toMatchObject({ to: OTHER, wantsReply: true })
    hear(OTHER, 2, { cluster: 5 })
    expect([ownership.members.length, ownership.isConfirmed]).toEqual([2, true])
  })

  it('serves a gained shard only when every peer has seen the change, and keeps serving the others', () => {
    const { ownership, kept, hear } = createMember()
    ownership.claim([SHARD])
    hear(OLD, 1, { ...CLAIM, seen: 1 })
    hear(OTHER, 1)
    expect([ownership.isOwner(SHARD), ownership.serves(SHARD), ownership.serves(kept)]).toEqual([true, false, true])
    hear(OLD, 1, CLAIM)
    expect(ownership.serves(SHARD)).toBe(true)
  })

  it('does not serve a shard that a peer holds, unless it is serving it already', () => {
    const { ownership, kept, hear } = createMember()
    hear(OLD, 2, { held: [SHARD, kept] })
    expect([ownership.serves(SHARD), ownership.serves(kept)]).toEqual([false, true])
    hear(OLD, 2)
    expect(ownership.serves(SHARD)).toBe(true)
  })

  it('waits for a version of a member that a peer lists', () => {
    const { ownership, hear } = createMember()
    hear(OLD, 2, { members: [{ instance: OTHER, version: 2 }] })
    expect(ownership.serves(SHARD)).toBe(false)
    hear(OTHER, 2)
    expect(ownership.serves(SHARD)).toBe(true)
  })

  it('keeps waiting for a listed member if a later status has no list and confirms nothing', () => {
    const { ownership, hear, report } = createMember()
    hear(OLD, 2, NEWCOMER)
    hear(OLD, 2, { seen: 0 })
    report('member-gone', OLD)
    expect(ownership.serves(SHARD)).toBe(false)
  })

  it('does not wait for a listed member that is gone', () => {
    const { ownership, hear, report } = createMember()
    report('member-gone', OTHER)
    hear(OLD, 2, { members: [{ instance: OTHER, version: 2 }] })
    expect(ownership.serves(SHARD)).toBe(true)
  })

  it('stops waiting for an unknown member once a peer has seen it leave', () => {
    const { ownership, hear, report } = createMember()
    hear(OLD, 2, NEWCOMER)
    report('member-gone', OLD)
    expect(ownership.serves(SHARD)).toBe(false)
    hear(OTHER, 1, { left: [UNKNOWN] })
    expect(ownership.serves(SHARD)).toBe(true)
  })

  it('remembers in a ring that it opens later which members are gone', () => {
    const { layer, sent, report } = createMember()
    report('member-joined', UNKNOWN)
    report('member-gone', UNKNOWN)
    const later = layer.open('later', 1, TIMEOUT_MS)
    later.onJoined()
    later.flush([])
    const status = { ...closedStatus('later', 1, sent.at(-1)?.version ?? 0), ...NEWCOMER }
    for (const peer of [OLD, OTHER]) layer.onMessage(peer, status)
    expect(later.isReady).toBe(true)
  })

  it('does not serve a shard that it lost and regained while it was waiting', () => {
    const { ownership, kept, hear } = createMember()
    hear(OTHER, 2, { weight: 1, claims: [{ shard: kept, generation: 1 }], ...NEWCOMER })
    hear(OTHER, 3, NEWCOMER)
    expect([ownership.isOwner(kept), ownership.serves(kept)]).toEqual([true, false])
  })

  it('does not serve a shard that it gave up and took back before its peers answered', () => {
    const { ownership, kept } = createMember()
    ownership.setWeight(0)
    ownership.setWeight(1)
    expect([ownership.isOwner(kept), ownership.serves(kept)]).toEqual([true, false])
  })

  it('does not serve a shard that its holder has passed to an unknown member', () => {
    const { ownership, hear } = createMember()
    hear(OLD, 2, { held: [SHARD] })
    hear(OLD, 2, NEWCOMER)
    expect(ownership.serves(SHARD)).toBe(false)
  })

  describe.each(['leaves', 'closes the ring'])('if the only peer that knows a member %s', (action) => {
    const prepare = (): ReturnType<typeof createMember> => {
      const member = createMember()
      member.hear(OLD, 2, NEWCOMER)
      if (action === 'leaves') member.report('member-gone', OLD)
      else member.hear(OLD, 3, { isOpen: false })
      expect(member.ownership.serves(SHARD)).toBe(false)
      return member
    }

    it('still waits for that member', () => {
      const { ownership, hear, report } = prepare()
      report('member-joined', UNKNOWN)
      hear(UNKNOWN, 1)
      expect(ownership.serves(SHARD)).toBe(true)
    })

    it('stops waiting after the timeout, and reports it', () => {
      const { ownership, events, advance } = prepare()
      advance(TIMEOUT_MS)
      expect(ownership.serves(SHARD)).toBe(true)
      expect(events.filter(({ type }) => type === 'timeout')).toHaveLength(1)
    })
  })

  it('ignores a reordered status, but recovers from a false version', () => {
    const { ownership, hear, advance } = createMember()
    hear(OLD, 1000)
    hear(OLD, 2, CLAIM)
    expect(ownership.isOwner(SHARD)).toBe(true)
    advance(1000)
    hear(OLD, 2, CLAIM)
    expect(ownership.isOwner(SHARD)).toBe(false)
  })

  it('serves nothing after a long pause until every peer has answered, even one that did not have the ring open', () => {
    const { ownership, kept, hear, pause } = createMember()
    hear(OTHER, 2, { isOpen: false })
    pause()
    expect(ownership.serves(kept)).toBe(false)
    hear(OLD, 1, CLAIM)
    expect(ownership.serves(kept)).toBe(false)
    hear(OTHER, 2, { isOpen: false })
    expect(ownership.serves(kept)).toBe(true)
  })

  it('forgets the ranks of a peer that changes without end, and serves nothing until it has confirmed', () => {
    const { ownership, kept, hear } = createMember()
    for (let version = 2; version < 1100; version++) hear(OLD, version, { ...CLAIM, seen: 0 })
    expect(ownership.serves(kept)).toBe(false)
    hear(OLD, 1100, CLAIM)
    expect(ownership.serves(kept)).toBe(true)
  })

  it('repeats that it has closed the ring, with the members that it knows, until each peer has seen it', () => {
    const { layer, sent, hear, advance } = createMember()
    advance(0)
    layer.close('ring')
    hear(OLD, 1, CLAIM)
    sent.length = 0
    advance(500)
    expect(sent.at(-1)).toMatchObject({ to: OTHER, isOpen: false, members: [{ instance: OLD, version: 1 }] })
    hear(OTHER, 1)
    advance(0)
    sent.length = 0
    advance(60_000)
    expect(sent).toEqual([])
  })
})
