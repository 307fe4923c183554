import { shuffle, unit } from '../../../base/rng.ts'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { DeliveredEvent, Dissemination, NeighbourEvent, PeerSampler } from '../../../core/ports.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import { PLUMTREE_TAGS } from '../../../core/tags.ts'
import type { Announcement, Gossip, PlumtreeMessage } from './messages.ts'
import { type PlumtreeOptions, plumtreeOptions } from './options.ts'
import { Pace } from './pace.ts'
import { Shaper } from './shaper.ts'
import { ArrivedMessages, MessageIds } from '../message-ids.ts'
import { Remembered } from '../remembered.ts'
import type { Tracer } from '../tracing/tracer.ts'

const TIMER = { announce: 0, missing: 1, shape: 2, build: 3 } as const

/** A message that was announced and has not come. */
interface Missing {
  /** Who has it and has not been asked. */
  readonly announcers: { readonly peer: PeerId; readonly hops: number }[]
  timer: TimerId
}

/** What the layer counts, for metrics. */
export interface PlumtreeCounters {
  /** Payloads sent. */
  payloads: number
  /** Payloads that had come before. */
  duplicates: number
  announcements: number
  grafts: number
  prunes: number
}

/**
 * Plumtree (Leitão, Pereira, Rodrigues, "Epidemic Broadcast Trees", SRDS 2007): messages go over the links of a tree,
 * announcements over all others. A link over which a message comes twice leaves the tree; one over which a message was
 * announced that the tree did not bring joins it. Deviations: README.md of `dissemination`.
 */
export class Plumtree implements Layer<PlumtreeMessage>, Dissemination {
  readonly #env: Env<PlumtreeMessage>
  readonly #sampler: PeerSampler
  readonly #tracer: Pick<Tracer, 'onCopy'> | undefined
  readonly #options: PlumtreeOptions
  readonly #eager = new Set<PeerId>()
  readonly #lazy = new Set<PeerId>()
  readonly #ids: MessageIds
  readonly #arrived: ArrivedMessages
  /** What somebody may ask for: messages that were announced, or could be sent to nobody. */
  readonly #kept: Remembered
  /** How many take part, this node included; undefined if it is not known. */
  readonly #everybody: { readonly liveCount: number } | undefined
  readonly #shaper: Shaper
  /** The message that will shape the tree, unless a better one comes. */
  #shaping: Pick<Gossip, 'hops' | 'payload'> | undefined
  /** Since when there are links that no message has tried; undefined if there are none. */
  #untriedSince: number | undefined
  /** Whether ways are longer than they need be, and no message has looked for shorter ones since. */
  #isLong = false
  readonly #pace = new Pace()
  readonly #missing = new Map<number, Missing>()
  /** By neighbour: what is to be announced to it. */
  readonly #announcements = new Map<PeerId, Announcement[]>()
  /** Own messages for which there was nobody yet. */
  readonly #unsent: Remembered
  readonly #counters: PlumtreeCounters = { payloads: 0, duplicates: 0, announcements: 0, grafts: 0, prunes: 0 }

  /**
   * @param sampler whose neighbours are symmetric, and told by events
   * @param tracer who is told of messages that come again
   * @param everybody all that take part: as long as all are neighbours, a tree of long ways is made anew
   * @throws OptionError
   */
  constructor(
    env: Env<PlumtreeMessage>,
    sampler: PeerSampler,
    options: Partial<PlumtreeOptions> = {},
    tracer?: Pick<Tracer, 'onCopy'>,
    everybody?: { readonly liveCount: number },
  ) {
    this.#env = env
    this.#sampler = sampler
    this.#tracer = tracer
    this.#everybody = everybody
    this.#options = plumtreeOptions(options)
    const { rememberMs, keepMs, maxRemembered, maxKeptBytes } = this.#options
    this.#shaper = new Shaper(this.#options.settleMs)
    this.#ids = new MessageIds(() => env.random())
    this.#arrived = new ArrivedMessages(rememberMs, maxRemembered)
    this.#kept = new Remembered(Math.min(keepMs, rememberMs), maxRemembered, maxKeptBytes)
    this.#unsent = new Remembered(rememberMs, MAX_UNSENT, maxKeptBytes)
  }

  /** Neighbours that get messages themselves. */
  get eager(): ReadonlySet<PeerId> {
    return this.#eager
  }

  /** Neighbours that get announcements. */
  get lazy(): ReadonlySet<PeerId> {
    return this.#lazy
  }

  get counters(): Readonly<PlumtreeCounters> {
    return this.#counters
  }

  /** Messages that were announced and have not come. */
  get missing(): number {
    return this.#missing.size
  }

  start(): void {
    for (const peer of this.#sampler.neighbours) this.#eager.add(peer)
  }

  /** @throws RangeError for no payload: such messages build the tree, and are told to nobody */
  broadcast(payload: Uint8Array): number {
    if (payload.length === 0) throw new RangeError('a broadcast of no bytes')
    return this.#broadcast(payload)
  }

  #broadcast(payload: Uint8Array): number {
    const [id, now] = [this.#ids.next(), this.#env.now()]
    if (this.#eager.size + this.#lazy.size === 0) this.#unsent.add(id, 0, payload, now)
    this.#arrived.add(id, now)
    this.#deliver(this.#env.self, id, 0, payload, now)
    return id
  }

  onMessage(from: PeerId, message: PlumtreeMessage): void {
    switch (message.tag) {
      case PLUMTREE_TAGS.gossip:
        return this.#onGossip(from, message)
      case PLUMTREE_TAGS.ihave:
        return this.#onIHave(from, message.messages)
      case PLUMTREE_TAGS.graft:
        return this.#onGraft(from, message.id)
      default:
        return this.#makeLazy(from)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.announce) this.#announce()
    else if (kind === TIMER.shape) this.#shape()
    else if (kind === TIMER.build) this.#build()
    else this.#ask(key)
  }

  onEvent(event: Event): void {
    const fact = event as NeighbourEvent
    if (fact.type !== 'neighbour') return
    if (fact.isUp) this.#welcome(fact.peer)
    else this.#forget(fact.peer)
  }

  /** A new link is one of the tree. The first one is given what could be sent to nobody before. */
  #welcome(peer: PeerId): void {
    this.#eager.add(peer)
    for (const id of [...this.#unsent.kept()]) {
      this.#resend(peer, id, this.#unsent)
      this.#unsent.dropPayload(id)
    }
    if (this.#options.settleMs === 0) return
    if (this.#untriedSince === undefined) this.#buildLater()
    this.#untriedSince = this.#env.now()
  }

  #buildLater(): void {
    const waitMs = this.#pace.waitMs(this.#env.now())
    this.#env.setTimer(waitMs + BUILD_MS * unit(() => this.#env.random()), TIMER.build, 0)
  }

  /**
   * Makes a tree of short ways before there is a load, which would go over all links at first: a message without payload
   * goes over every link, and those over which it comes first are the tree. One node's attempt does for all.
   */
  #build(): void {
    if (this.#untriedSince === undefined && !this.#isLong) return
    const isTime = this.#pace.waitMs(this.#env.now()) === 0
    if (isTime && this.#eager.size + this.#lazy.size > 1) this.#broadcast(NOTHING)
    this.#buildLater() // if links go on changing, one attempt is not enough
  }

  /** Where everybody is a neighbour, no way need be longer than from the author to one who tells all others. */
  #tryShorter(): void {
    const neighbours = this.#eager.size + this.#lazy.size
    if (this.#isLong || neighbours + 1 !== this.#everybody?.liveCount) return
    this.#isLong = true
    if (this.#untriedSince === undefined) this.#buildLater()
  }

  #onGossip(from: PeerId, message: Gossip): void {
    const { id, hops, payload } = message
    const now = this.#env.now()
    if (!this.#arrived.add(id, now)) {
      this.#counters.duplicates++
      if (payload.length > 0) this.#tracer?.onCopy(id)
      if (this.#options.settleMs === 0) this.#prune(from)
      else this.#shaper.repeat(rankOf(id, payload), from)
      return
    }
    if (hops > SHORT) this.#tryShorter()
    const shorter = this.#missing.size === 0 ? undefined : this.#takeShorter(message)
    if (!this.#eager.has(from)) this.#join(from, payload.length === 0)
    this.#deliver(from, id, hops, payload, now)
    if (shorter === undefined || shorter === from) return
    this.#makeEager(shorter)
    this.#counters.grafts++
    this.#send(shorter, { tag: PLUMTREE_TAGS.graft })
    this.#prune(from)
  }

  /** The message is here: nobody is asked for it. @returns an announcer over whom it would have come a shorter way */
  #takeShorter({ id, hops }: Gossip): PeerId | undefined {
    const missing = this.#missing.get(id)
    if (missing === undefined) return undefined
    this.#env.clearTimer(missing.timer)
    this.#missing.delete(id)
    return missing.announcers.find((announcer) => hops - announcer.hops >= this.#options.shorterBy)?.peer
  }

  /** A message that is new here goes on, and up. */
  #deliver(from: PeerId, id: number, hops: number, payload: Uint8Array, now: number): void {
    if (this.#eager.size > 1 || from === this.#env.self) this.#passOn(this.#eager, from, id, hops, payload)
    if (payload.length === 0) {
      this.#passOn(this.#lazy, from, id, hops, payload)
      this.#pace.tried(now)
      this.#isLong = false
    }
    if (this.#options.settleMs > 0 && this.#shaper.add(rankOf(id, payload), id, from, now)) {
      if (this.#shaping === undefined) this.#shapeAfter(this.#options.settleMs)
      this.#shaping = { hops, payload }
    }
    if (this.#options.announces === 'all') {
      this.#kept.add(id, hops, payload, now)
      this.#tell(this.#lazy, id, hops, from)
    }
    if (payload.length === 0) return
    const event: DeliveredEvent = { type: 'delivered', id, from, hops, payload }
    this.#env.emit(event)
  }

  #passOn(peers: Iterable<PeerId>, from: PeerId, id: number, hops: number, payload: Uint8Array): void {
    const gossip: Gossip = { tag: PLUMTREE_TAGS.gossip, id, hops: hops + 1, payload } // one for all: measured once
    for (const peer of peers) if (peer !== from) this.#sendPayload(peer, gossip)
  }

  #tell(peers: Iterable<PeerId>, id: number, hops: number, from: PeerId | undefined): void {
    for (const peer of peers) if (peer !== from) this.#queue(peer, { id, hops: hops + 1 })
  }

  #shapeAfter(delayMs: number): void {
    this.#env.setTimer(delayMs, TIMER.shape, 0)
  }

  /** Cuts the links over which the chosen message came again, and announces it where the tree may be broken. */
  #shape(): void {
    if (this.#shaping === undefined) return
    const remainingMs = this.#shaper.remainingMs(this.#env.now())
    if (remainingMs >= 1) return this.#shapeAfter(remainingMs) // clocks are not exact
    const { id, from, since } = this.#shaper
    const { hops, payload } = this.#shaping
    this.#shaping = undefined
    if (this.#untriedSince !== undefined && since >= this.#untriedSince) this.#untriedSince = undefined
    const again = this.#shaper.settle()
    const isRooted = from === this.#env.self || (from !== undefined && this.#eager.has(from))
    for (const peer of again) if (isRooted) this.#cut(peer)
    if (this.#options.announces === 'all') return
    this.#kept.add(id, hops, payload, since) // only now: nobody asks for what was not announced
    this.#tell(this.#fewLazy(), id, hops, from)
  }

  #onIHave(from: PeerId, messages: readonly Announcement[]): void {
    if (!this.#isNeighbour(from)) return this.#sampler.heard?.(from)
    for (const { id, hops } of messages.slice(0, MAX_ANNOUNCED)) {
      if (!this.#arrived.has(id)) this.#miss(id, { peer: from, hops })
    }
  }

  #miss(id: number, announcer: Missing['announcers'][number]): void {
    const known = this.#missing.get(id)
    if (known !== undefined) {
      const isNew = known.announcers.every(({ peer }) => peer !== announcer.peer)
      if (isNew && known.announcers.length < MAX_ANNOUNCERS) known.announcers.push(announcer)
      return
    }
    if (this.#missing.size >= MAX_MISSING) return // whoever announces so much has not got it
    const timer = this.#env.setTimer(this.#options.graftAfterMs, TIMER.missing, id)
    this.#missing.set(id, { announcers: [announcer], timer })
  }

  /** The tree has not brought it: the first who announced it is to. */
  #ask(id: number): void {
    const missing = this.#missing.get(id)
    if (missing === undefined) return
    const next = missing.announcers.shift()
    if (next === undefined) {
      this.#missing.delete(id) // the next announcement begins anew
      return
    }
    missing.timer = this.#env.setTimer(this.#options.graftAgainMs, TIMER.missing, id)
    this.#makeEager(next.peer)
    this.#counters.grafts++
    this.#send(next.peer, { tag: PLUMTREE_TAGS.graft, id })
  }

  #onGraft(from: PeerId, id: number | undefined): void {
    this.#makeEager(from)
    if (id !== undefined) this.#resend(from, id, this.#kept)
  }

  #resend(peer: PeerId, id: number, kept: Remembered): void {
    const [hops, payload] = [kept.hops(id), kept.payload(id)]
    if (hops === undefined || payload === undefined) return
    this.#sendPayload(peer, { tag: PLUMTREE_TAGS.gossip, id, hops: hops + 1, payload })
  }

  /** Also what is cut already, from here: the other side does not know. */
  #cut(peer: PeerId): void {
    if (this.#isNeighbour(peer)) this.#prune(peer)
    else this.#sampler.heard?.(peer)
  }

  #prune(peer: PeerId): void {
    this.#makeLazy(peer)
    this.#counters.prunes++
    this.#send(peer, { tag: PLUMTREE_TAGS.prune })
  }

  /** Who brings a message takes the link for one of the tree, but for one that goes over every link. */
  #join(peer: PeerId, mustAsk: boolean): void {
    this.#makeEager(peer)
    if (mustAsk) this.#send(peer, { tag: PLUMTREE_TAGS.graft })
  }

  #makeEager(peer: PeerId): void {
    if (!this.#isNeighbour(peer)) return this.#sampler.heard?.(peer)
    this.#lazy.delete(peer)
    this.#eager.add(peer)
  }

  #makeLazy(peer: PeerId): void {
    if (this.#eager.delete(peer)) this.#lazy.add(peer)
  }

  #isNeighbour(peer: PeerId): boolean {
    return this.#eager.has(peer) || this.#lazy.has(peer)
  }

  #forget(peer: PeerId): void {
    this.#eager.delete(peer)
    this.#lazy.delete(peer)
    this.#announcements.delete(peer)
    for (const { announcers } of this.#missing.values()) {
      const at = announcers.findIndex((announcer) => announcer.peer === peer)
      if (at !== -1) announcers.splice(at, 1)
    }
  }

  #fewLazy(): PeerId[] {
    const lazy = [...this.#lazy]
    if (lazy.length > FEW) shuffle(lazy, () => this.#env.random())
    return lazy.slice(0, FEW)
  }

  /** Announcements to one neighbour share a packet. */
  #queue(peer: PeerId, announcement: Announcement): void {
    if (this.#announcements.size === 0) this.#env.setTimer(this.#options.announceAfterMs, TIMER.announce, 0)
    const queued = this.#announcements.get(peer)
    if (queued === undefined) this.#announcements.set(peer, [announcement])
    else queued.push(announcement)
  }

  #announce(): void {
    for (const [peer, queued] of this.#announcements) {
      for (let at = 0; at < queued.length; at += MAX_ANNOUNCED) {
        this.#counters.announcements++
        this.#send(peer, { tag: PLUMTREE_TAGS.ihave, messages: queued.slice(at, at + MAX_ANNOUNCED) })
      }
    }
    this.#announcements.clear()
  }

  #sendPayload(peer: PeerId, gossip: Gossip): void {
    this.#counters.payloads++
    this.#send(peer, gossip)
  }

  /** For an announcement no link is kept: one that is lost has others like it. */
  #send(peer: PeerId, message: PlumtreeMessage): void {
    const { channel } = this.#options
    if (channel === 'link' && message.tag === PLUMTREE_TAGS.ihave) {
      return this.#env.send(peer, message, packetChannel(this.#env, message))
    }
    const fits = channel !== 'datagram' || this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(peer, message, fits ? channel : 'stream')
  }
}

const NOTHING = new Uint8Array(0)

/** Of messages that come close together the one of the least rank shapes the tree: first of all what was made for it. */
function rankOf(id: number, payload: Uint8Array): number {
  return payload.length === 0 ? id - Number.MAX_SAFE_INTEGER : id
}

/** New links are tried within this time, ms: one of many nodes that have such is the first. Our choice. */
const BUILD_MS = 2000
/** Hops of the longest way in a tree in which one node is everybody's neighbour. */
const SHORT = 2
/** Neighbours to whom a message is announced, if not to all. */
const FEW = 3
/** Announcements in one message: some 1000 bytes. */
const MAX_ANNOUNCED = 64
/** Who is remembered to have a message. */
const MAX_ANNOUNCERS = 16
/** Messages that wait for a first neighbour. */
const MAX_UNSENT = 1000
/** Messages that are waited for at once. */
const MAX_MISSING = 10_000
