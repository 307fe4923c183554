import { unit } from '../../../base/rng.ts'
import { utf8Length } from '../../../base/utf8.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { DeliveredEvent, Dissemination, NeighbourEvent, PeerSampler } from '../../../core/ports.ts'
import { REPAIR_TAGS } from '../../../core/tags.ts'
import type { Tracer } from '../tracing/tracer.ts'
import type { PostEvent, PostGapEvent, RepairReadyEvent } from './events.ts'
import { KeptPosts } from './kept-posts.ts'
import type { Digest, LogState, Posts, RepairMessage, Wanted } from './messages.ts'
import { type RepairOptions, repairOptions } from './options.ts'
import { RecentMap } from '../../../base/recent-map.ts'
import { decodePost, encodePost, MAX_AFTER, MAX_TOPIC_BYTES, type Origin, type Post, type PostRef } from './post.ts'
import { RecentFloor } from './recent-floor.ts'
import type { SenderLog } from './sender-log.ts'
import { SenderLogs } from './sender-logs.ts'

const TIMER = { exchange: 0, ask: 1 } as const

/** What the layer counts, for metrics. */
export interface RepairCounters {
  /** Posts that came for the first time, or were published here. */
  delivered: number
  /** Posts that came by request. */
  repaired: number
  /** Posts that came by request and were there already. */
  duplicates: number
  /** Numbers that were given up. */
  lost: number
  digests: number
  requests: number
  /** What was no post, or not of a kind that this node reads. */
  unreadable: number
}

/**
 * Anti-entropy for what is broadcast (Demers et al. 1987, section 1.5: rumours backed up by anti-entropy). Posts of one
 * author are numbered, so that a hole is seen as soon as anything after it arrives, and asked for from whoever brought
 * that; the last ones of an author are missed by exchanging digests with random partners. What cannot be had any more
 * is told as a gap.
 */
export class Repair implements Layer<RepairMessage> {
  readonly #env: Env<RepairMessage>
  readonly #below: Dissemination
  readonly #partners: PeerSampler
  readonly #options: RepairOptions
  readonly #tracer: Pick<Tracer, 'onArrival' | 'onAgain'> | undefined
  readonly #author: string
  readonly #kept: KeptPosts
  readonly #logs: SenderLogs
  readonly #counters: RepairCounters = {
    delivered: 0,
    repaired: 0,
    duplicates: 0,
    lost: 0,
    digests: 0,
    requests: 0,
    unreadable: 0,
  }
  /** By topic: this node as an author, and as one whose posts are not repaired. */
  readonly #published: RecentMap<string, Own>
  readonly #loose: RecentMap<string, Own>
  readonly #ownOrigins = new Set<number>()
  readonly #knownOrigin = (origin: number): Origin | undefined => this.#originOf(origin)
  #isReady = false

  /**
   * @param author this node's name
   * @param below what brings posts to everybody, as a rule
   * @param tracer who is told how each post has come
   * @throws OptionError
   */
  constructor(
    env: Env<RepairMessage>,
    author: string,
    below: Dissemination,
    partners: PeerSampler,
    options: Partial<RepairOptions> = {},
    tracer?: Pick<Tracer, 'onArrival' | 'onAgain'>,
  ) {
    this.#env = env
    this.#author = author
    this.#below = below
    this.#partners = partners
    this.#options = repairOptions(options)
    this.#tracer = tracer
    this.#kept = new KeptPosts(this.#options.keepMs, this.#options.maxKeptBytes)
    this.#logs = new SenderLogs(this.#options.maxLogs, this.#kept)
    this.#published = new RecentMap(this.#options.maxLogs)
    this.#loose = new RecentMap(this.#options.maxLogs)
  }

  get counters(): Readonly<RepairCounters> {
    return this.#counters
  }

  /** Whether this node has heard from another what was published before it came. */
  get isReady(): boolean {
    return this.#isReady
  }

  /** Bytes of posts that are kept for others. */
  get keptBytes(): number {
    return this.#kept.bytes
  }

  /**
   * Up to which number posts are told of no more, by author, to one who begins to listen to a topic now: they have been,
   * or never will be. Of an author who is not known there is nothing to wait for.
   */
  begin(topic: string): (origin: number) => number {
    const throughs = new Map<number, number>()
    for (const log of this.#logs.all()) if (log.topic === topic) throughs.set(log.origin, log.through)
    return (origin) => throughs.get(origin) ?? this.#logs.find(origin)?.begin ?? Number.POSITIVE_INFINITY
  }

  start(): void {
    this.#env.setTimer(this.#phase(), TIMER.exchange, 0)
  }

  /**
   * Publishes on a topic: every node is told by a {@link PostEvent}, this one before this method returns.
   * @param after posts of others that must be delivered before this one wherever order is causal; of more
   *   than 512 the last
   * @throws RangeError for a topic of more than 128 bytes
   */
  publish(topic: string, body: Uint8Array, after: readonly PostRef[] = []): PostRef {
    const { origin, posts } = this.#ownOn(topic, this.#published)
    const { sequence, floor } = posts.next(this.#env.now())
    return this.#broadcast({ topic, origin, sequence, floor, after: after.slice(-MAX_AFTER), body })
  }

  /** The same by best effort: whom the broadcast misses is not brought it later, and nobody waits for it. */
  publishLoose(topic: string, body: Uint8Array): PostRef {
    const { origin, posts } = this.#ownOn(topic, this.#loose)
    const { sequence } = posts.next(this.#env.now())
    return this.#broadcast({ topic, origin, sequence, floor: 0, after: [], body })
  }

  onMessage(from: PeerId, message: RepairMessage): void {
    switch (message.tag) {
      case REPAIR_TAGS.digest:
        return this.#onDigest(from, message)
      case REPAIR_TAGS.request:
        return this.#onRequest(from, message.wanted)
      default:
        return this.#onPosts(from, message)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.ask) this.#askAgain(key)
    else this.#exchange()
  }

  onEvent(event: Event): void {
    const fact = event as DeliveredEvent | NeighbourEvent
    if (fact.type === 'delivered') this.#take(fact.from, fact.payload, fact.hops, fact.id)
    else if (fact.type === 'neighbour' && fact.isUp) this.#tell(fact.peer, this.#recent(), true) // it tells us too
  }

  #broadcast({ topic, origin, sequence, floor, after, body }: Omit<Post, 'author'>): PostRef {
    if (utf8Length(topic) > MAX_TOPIC_BYTES) throw new RangeError(`a topic of more than ${MAX_TOPIC_BYTES} bytes`)
    this.#below.broadcast(encodePost({ topic, author: this.#author, origin, sequence, floor, after, body }))
    return { origin, sequence }
  }

  /** Of a topic that was let go for others this node becomes another author. */
  #ownOn(topic: string, published: RecentMap<string, Own>): Own {
    const known = published.get(topic)
    if (known !== undefined) return known
    const origin = this.#env.random() * 0x10000 + (this.#env.random() >>> 16) // 48 bits
    const own = { origin, posts: new RecentFloor(this.#options.keepMs) }
    this.#ownOrigins.add(origin)
    const forgotten = published.set(topic, own)
    if (forgotten !== undefined) this.#ownOrigins.delete(forgotten.origin)
    return own
  }

  #originOf(origin: number): Origin | undefined {
    const log = this.#logs.find(origin)
    return log?.author === '' ? undefined : log
  }

  #exchange(): void {
    this.#env.setTimer(this.#options.exchangeIntervalMs * (0.5 + this.#unit()), TIMER.exchange, 0)
    this.#kept.expire(this.#env.now())
    const recent = this.#recent()
    if (this.#isReady && recent.length === 0) return // at rest nothing is sent
    const [partner] = this.#partners.sample(1)
    if (partner !== undefined) this.#tell(partner, recent, false)
  }

  /** What was published lately, as far as it is here. */
  #recent(): LogState[] {
    const since = this.#env.now() - this.#options.keepMs
    const recent: LogState[] = []
    for (const log of this.#logs.all()) if (log.activeAt >= since) recent.push(log.state())
    return recent
  }

  #tell(peer: PeerId, recent: readonly LogState[], isAnswer: boolean): void {
    let at = 0
    do {
      const logs = recent.slice(at, (at += MAX_STATES))
      this.#counters.digests++
      this.#send(peer, { tag: REPAIR_TAGS.digest, logs, isAnswer, hasMore: at < recent.length })
    } while (at < recent.length)
  }

  #onDigest(from: PeerId, { logs, isAnswer, hasMore }: Digest): void {
    const wanted: Wanted[] = []
    for (const state of logs.slice(0, MAX_STATES)) wanted.push(...this.#compare(from, state))
    this.#request(from, wanted)
    if (hasMore) return
    if (!this.#isReady) this.#becomeReady()
    const isNewcomer = logs.length === 0 // others who know of nothing do not say so
    const mayLack = isNewcomer || (logs.length < MAX_STATES && this.#knowsMoreThan(logs))
    if (!isAnswer && mayLack) this.#tell(from, this.#recent(), true)
  }

  /** What others have and we have not. A log that is new to us begins with what is young of it, or now. */
  #compare(from: PeerId, { topic, origin, greatest, floor }: LogState): Wanted[] {
    const now = this.#env.now()
    const begin = this.#isReady ? Math.min(greatest, floor - 1) : greatest
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, begin, now)
    this.#note(log, greatest, from)
    if (!log.hasHoles || now - log.askedAt < this.#options.askAgainMs) return []
    return this.#holesOf(log)
  }

  #knowsMoreThan(logs: readonly LogState[]): boolean {
    const since = this.#env.now() - this.#options.keepMs
    const told = new Map<number, number>()
    for (const { origin, through } of logs) told.set(origin, through)
    for (const { through, origin, activeAt } of this.#logs.all()) {
      if (activeAt >= since && through > (told.get(origin) ?? 0)) return true
    }
    return false
  }

  #becomeReady(): void {
    this.#isReady = true
    const event: RepairReadyEvent = { type: 'repair-ready' }
    this.#env.emit(event)
  }

  #onRequest(from: PeerId, wanted: readonly Wanted[]): void {
    let room = MAX_ANSWER_BYTES
    let posts: Uint8Array[] = []
    for (const post of this.#wantedPosts(wanted.slice(0, MAX_RANGES))) {
      if (post.length > room) break
      room -= post.length
      posts.push(post)
      if (posts.length < MAX_POSTS && sizeOfAll(posts) < MESSAGE_BYTES) continue
      this.#send(from, { tag: REPAIR_TAGS.posts, posts })
      posts = []
    }
    if (posts.length > 0) this.#send(from, { tag: REPAIR_TAGS.posts, posts })
  }

  /** The posts that are here of those that are wanted: as many steps as are kept, whatever is asked for. */
  *#wantedPosts(wanted: readonly Wanted[]): Iterable<Uint8Array> {
    for (const { origin, first, last } of wanted) {
      const log = this.#logs.find(origin)
      if (log !== undefined) yield* this.#kept.between(log, first, last)
    }
  }

  #onPosts(from: PeerId, { posts }: Posts): void {
    for (const post of posts.slice(0, MAX_POSTS)) this.#take(from, post)
  }

  /** @param hops and number: of the broadcast that has brought it; left out if it comes by request */
  #take(from: PeerId, bytes: Uint8Array, hops?: number, number?: number): void {
    const post = decodePost(bytes, this.#knownOrigin)
    if (post === undefined) {
      this.#counters.unreadable++
      return
    }
    const { topic, origin, sequence, floor } = post
    if (floor === 0) return this.#takeLoose(post, from, hops, number)
    const now = this.#env.now()
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, this.#beginOf(post), now)
    if (hops === undefined) this.#counters[log.has(sequence) ? 'duplicates' : 'repaired']++
    if (log.has(sequence) && (hops === undefined || !log.takeEarly(sequence))) {
      this.#tracer?.onAgain(post, number)
      return
    }
    this.#tracer?.onArrival(post, number, from, hops)
    log.add(sequence, now)
    log.author = post.author
    if (floor > log.floor) log.floor = floor
    this.#logs.refresh(log, now)
    this.#kept.add(log, sequence, bytes, now)
    this.#counters.delivered++
    this.#deliver(log, post, from, hops)
  }

  /** Up to which number nothing is waited for of an author who was unknown. */
  #beginOf({ origin, sequence, floor }: Post): number {
    return this.#isReady && !this.#ownOrigins.has(origin) ? floor - 1 : sequence - 1
  }

  /** What is not repaired has only one way to come: its broadcast sees to it that it comes once. */
  #takeLoose(post: Post, from: PeerId, hops: number | undefined, number: number | undefined): void {
    if (hops === undefined) return
    this.#counters.delivered++
    this.#tracer?.onArrival(post, number, from, hops)
    const event: PostEvent = { type: 'post', post, from, hops, through: post.sequence }
    this.#env.emit(event)
  }

  #deliver(log: SenderLog, post: Post, from: PeerId, hops: number | undefined): void {
    for (const { origin, sequence } of post.after) this.#noteAfter(post.topic, origin, sequence, from)
    const event: PostEvent = { type: 'post', post, from, hops, through: log.through }
    this.#env.emit(event)
    if (log.hasHoles) this.#mendLater(log, from)
  }

  /** Another's post that was given to the author of one that has come: it exists, and is waited for. */
  #noteAfter(topic: string, origin: number, sequence: number, from: PeerId): void {
    if (!this.#isReady) return
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, sequence - 1, this.#env.now())
    this.#note(log, sequence, from)
  }

  /** Somebody has posts up to `greatest`. */
  #note(log: SenderLog, greatest: number, from: PeerId): void {
    if (this.#ownOrigins.has(log.origin)) return
    log.note(greatest, this.#env.now())
    this.#mendLater(log, from)
  }

  /** What is missing may be on its way; if it does not come, it is asked for. */
  #mendLater(log: SenderLog, informant: PeerId): void {
    this.#boundHoles(log)
    if (!log.hasHoles) return
    log.informant = informant
    if (!log.isAsking) this.#askLater(log, this.#options.askAfterMs)
  }

  #boundHoles(log: SenderLog): void {
    const before = log.tooFarBehind
    if (before !== undefined) this.#giveUp(log, before)
  }

  #askLater(log: SenderLog, delayMs: number): void {
    log.isAsking = true
    this.#env.setTimer(delayMs, TIMER.ask, log.id)
  }

  #askAgain(id: number): void {
    const log = this.#logs.byId(id)
    if (log === undefined) return
    log.isAsking = false
    const now = this.#env.now()
    if (log.hasHoles && now - log.holeSince >= this.#options.giveUpMs) this.#giveUp(log)
    if (!log.hasHoles) return
    if (now - log.askedAt >= this.#options.askAgainMs) this.#ask(log)
    this.#askLater(log, this.#options.askAgainMs)
  }

  /** Asks who told of it; if that has brought nothing, anybody. */
  #ask(log: SenderLog): void {
    const partner = log.informant ?? this.#partners.sample(1)[0]
    log.informant = undefined
    if (partner !== undefined) this.#request(partner, this.#holesOf(log))
  }

  #holesOf(log: SenderLog): Wanted[] {
    log.askedAt = this.#env.now()
    const { origin } = log
    return log.holes(MAX_RANGES).map(({ first, last }) => ({ origin, first, last }))
  }

  #request(peer: PeerId, wanted: readonly Wanted[]): void {
    for (let at = 0; at < wanted.length; at += MAX_RANGES) {
      this.#counters.requests++
      this.#send(peer, { tag: REPAIR_TAGS.request, wanted: wanted.slice(at, at + MAX_RANGES) })
    }
  }

  #giveUp(log: SenderLog, before?: number): void {
    const lost = log.giveUp(this.#env.now(), before)
    const { topic, origin, author } = log
    for (const [i, { first, last }] of lost.entries()) {
      this.#counters.lost += last - first + 1
      const through = (lost[i + 1]?.first ?? log.through + 1) - 1
      const event: PostGapEvent = { type: 'post-gap', topic, origin, author, first, last, through }
      this.#env.emit(event)
    }
  }

  /** Answers are longer than what asks for them, and whoever writes a datagram writes its sender: a stranger has to connect. */
  #send(to: PeerId, message: RepairMessage): void {
    const isStranger = this.#partners.includes?.(to) === false
    this.#env.send(to, message, isStranger ? 'link' : packetChannel(this.#env, message))
  }

  #phase(): number {
    return this.#unit() * this.#options.exchangeIntervalMs
  }

  #unit(): number {
    return unit(() => this.#env.random())
  }
}

/** This node as the author of a topic. */
interface Own {
  readonly origin: number
  readonly posts: RecentFloor
}

/** States in one digest: some 20 bytes each, and the topic. */
const MAX_STATES = 256
/** Ranges in one request. */
const MAX_RANGES = 64
/** Posts in one message, and the bytes from which on it is sent. */
const MAX_POSTS = 256
const MESSAGE_BYTES = 16_384
/** What one request is answered with at most: the rest is asked for again. */
const MAX_ANSWER_BYTES = 1 << 20

function sizeOfAll(posts: readonly Uint8Array[]): number {
  return posts.reduce((sum, post) => sum + post.length, 0)
}
