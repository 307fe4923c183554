import { shuffle } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { MemberView } from '../../../core/ports.ts'
import { isRetryDue, retryChannel, type TopicContext } from './context.ts'
import {
  type Departure,
  type Departures,
  type Hello,
  MAX_DEPARTURES,
  MAX_FILTER_HASHES,
  TOPIC_TAGS,
  type TopicFilter,
} from './messages.ts'
import { hashTopic } from './protocol.ts'

/** The number of departed publishers to remember. The table may exceed this limit to keep recent departures. */
const MAX_DEPARTED = 256
const MAX_PUBLISHERS = 20_000
/**
 * A margin for network delay. A reported departure time replaces the stored time only if it is later by more than this
 * margin.
 */
const TOLERANCE_MS = 1000
/** How many observation ids to remember for each departed publisher. They are used to recognize repeated reports. */
const MAX_OBSERVATIONS = 32
/**
 * When this node learns that a publisher has departed, it tells `fanout` random members. It repeats the report with
 * backoff for `ticks` ticks.
 */
const RUMOR = { fanout: 2, ticks: 8 }
/**
 * The upper limit for `idleMs` in a departure report. It is thousands of years, so a report with it causes no gap. A
 * publisher that has not departed is reported with it.
 */
const MAX_IDLE_MS = 1e14
/** The maximum number of concurrent requests that fetch a list of departed publishers from another member. */
const MAX_PULLS = 3
/** How many members a node asks for missed departures after it was away. Some of them may have been away too. */
const CATCH_UP_PEERS = 32

/** Another node that publishes, or has published. */
export interface RemotePublisher {
  readonly instance: number
  /** The publisher's name. Undefined if the publisher is known only from a causal dependency. */
  name: string | undefined
  /** The publisher's peer id. Undefined unless the publisher is a live member. */
  peer: PeerId | undefined
  topics: TopicFilter
  /**
   * The publisher's clock minus this node's clock, estimated from the last hello. Network delay makes the estimate too
   * low. Undefined before the first hello.
   */
  clockOffset?: number
  /** The publisher's clock in its latest status, and this node's clock when that arrived. */
  reading?: { readonly clock: number; readonly at: number }
  /**
   * An upper bound on the time of the publisher's last message. While the publisher is live, this field is valid only
   * if `isExact` is set.
   */
  endedAt: number
  /** The random id of the departure report that set `endedAt`. */
  observation: number
  /**
   * The ids of the departure reports seen so far. Duplicates must be ignored: a delayed duplicate looks more recent
   * than the original, and would wrongly increase `endedAt`.
   */
  readonly observations: number[]
  isExact: boolean
  isFinal: boolean
  /** Whether another member has reported that this publisher is gone for good. Used only in strict mode. */
  isRumoredFinal?: boolean
  /** Whether a member has reported that the publisher may return. Used only in strict mode. */
  mayReturn?: boolean
  /**
   * True if another instance was already using the publisher's name when this node first heard of the publisher. If so,
   * a later join under that name does not count as a restart of the publisher.
   */
  wasReplaced?: boolean
}

/** The changes that a {@link PublisherTable} reports. */
export interface PublisherListener {
  /** Called when a publisher departs, and again if its departure time is corrected to a later time. */
  onDeparted(publisher: RemotePublisher): void
  onReturned(publisher: RemotePublisher): void
  onEvicted(publisher: RemotePublisher): void
  /**
   * Called when this node might have missed some publishers' departures. All such departures happened earlier than the
   * time given in `before`.
   */
  onUnknownDepartures(before: number): void
}

/**
 * Tracks the known publishers, including those that have departed. Departures spread by gossip, so that subscribers can
 * report a gap even when the publisher is gone.
 */
export class PublisherTable {
  readonly #context: TopicContext
  readonly #listener: PublisherListener
  readonly #all = new Map<number, RemotePublisher>()
  readonly #live = new Map<PeerId, RemotePublisher>()
  /**
   * The departed publishers, least recently updated first. Each entry holds the time of the update and the publisher's
   * last peer id.
   */
  readonly #departed = new Map<RemotePublisher, { readonly at: number; readonly peer: PeerId | undefined }>()
  /**
   * The departed publishers that this node is gossiping about. Maps each publisher to the number of ticks since this
   * node started to gossip the departure.
   */
  readonly #rumors = new Map<RemotePublisher, number>()
  /**
   * This node asks other members which publishers have departed. Maps each asked member to the number of ticks without
   * a response.
   */
  readonly #pulls = new Map<PeerId, number>()
  /** The members that {@link catchUp} has yet to ask. */
  #unasked: PeerId[] = []
  /** Whether the table has evicted any departures. */
  #isTruncated = false

  constructor(context: TopicContext, listener: PublisherListener) {
    this.#context = context
    this.#listener = listener
  }

  find(instance: number): RemotePublisher | undefined {
    return this.#all.get(instance)
  }

  /**
   * Returns a publisher, adding it if necessary. A new publisher counts as departed unless it matches a live member.
   */
  ensure(instance: number, name: string | undefined): RemotePublisher {
    let publisher = this.#all.get(instance)
    if (publisher === undefined) {
      const endedAt = Number.NEGATIVE_INFINITY
      const end = { endedAt, observation: 0, observations: [], isExact: false, isFinal: false }
      publisher = { instance, name: undefined, peer: undefined, topics: [], ...end }
      this.#all.set(instance, publisher)
      this.#markDeparted(publisher, undefined)
    }
    if (name === undefined || publisher.name !== undefined) return publisher
    publisher.name = name
    const peer = this.#context.peers.peerOf(name)
    if (peer !== undefined && this.#context.peers.instanceOf(peer) === instance) this.#markLive(publisher, peer)
    else publisher.wasReplaced = peer !== undefined
    return publisher
  }

  /**
   * Records that a publisher uses a topic. The publisher's hello message normally announces the topic, but that message
   * can be lost.
   */
  addTopic(publisher: RemotePublisher, topic: string): void {
    if (matches(publisher.topics, topic)) return
    publisher.topics = union(publisher.topics, [hashTopic(topic)])
    if (publisher.peer !== undefined) return
    this.#spread(publisher)
    this.#listener.onDeparted(publisher)
  }

  /**
   * Records a `Hello` message and returns the publisher that it describes. Returns undefined if the sender is not that
   * publisher.
   */
  onHello(from: PeerId, { publisher: instance, topics, idleMs, clock: theirs }: Hello): RemotePublisher | undefined {
    const { peers, clock } = this.#context
    const isLive = peers.instanceOf(from) === instance
    // the last hello of a node that has left may arrive after the news of its departure
    const publisher = isLive ? this.ensure(instance, peers.nameOf(from)) : this.#all.get(instance)
    if (publisher === undefined || !(isLive || this.#departed.get(publisher)?.peer === from)) return undefined
    if (isLive) this.#markLive(publisher, from)
    publisher.topics = union(publisher.topics, topics)
    if (theirs !== undefined) publisher.clockOffset = theirs - clock()
    if (idleMs !== undefined) Object.assign(publisher, { endedAt: clock() - idleMs, isExact: true, isFinal: true })
    return publisher
  }

  onMemberJoined({ peer, node }: MemberView): void {
    const returned = this.#all.get(this.#context.peers.instanceOf(peer) ?? 0)
    if (returned !== undefined) this.#markLive(returned, peer)
    const replaced: (readonly [RemotePublisher, PeerId | undefined])[] = []
    this.#departed.forEach((last, publisher) => {
      const hasName = publisher.name === node && publisher.wasReplaced !== true
      if (!publisher.isFinal && (hasName || last.peer === peer)) replaced.push([publisher, last.peer])
    })
    for (const [publisher, lastPeer] of replaced) {
      // If all witnesses say that it has left, its successor is no sign that it kept publishing until now.
      if (lastPeer === undefined && isReportedFinal(publisher)) publisher.isFinal = true
      else this.#witness(publisher, lastPeer, true)
    }
    this.#pull(peer)
  }

  onMemberGone({ peer, state }: MemberView): void {
    const publisher = this.#live.get(peer)
    this.#live.delete(peer)
    this.#pulls.delete(peer)
    if (publisher !== undefined) this.#witness(publisher, peer, state === 'left')
  }

  /** Asks peers which publishers have departed. This node misses departures while it is paused or unreachable. */
  catchUp(): void {
    const { peers, env } = this.#context
    this.#unasked = peers.sample(CATCH_UP_PEERS)
    shuffle(this.#unasked, () => env.random())
    this.#context.wake()
  }

  /**
   * Sends peers the departed publishers before this node leaves, because a new member may not have asked for them yet.
   * Also sends the topics of the live publishers, because a publisher that has just crashed cannot announce them.
   */
  handOff(): void {
    const { peers, router } = this.#context
    const messages = [this.#newest()].filter(({ departures }) => departures.length > 0)
    const live = [...this.#live.values()].filter(({ topics }) => topics?.length !== 0)
    while (live.length > 0) messages.push(this.#takeDatagram(live, 'rumor'))
    if (messages.length === 0) return
    for (const peer of peers.sample(MAX_PULLS)) for (const message of messages) router.send(peer, message, 'datagram')
  }

  onDepartures(from: PeerId, { kind, departures }: Departures): void {
    if (kind === 'pull') return this.#context.router.send(from, this.#newest(), 'datagram')
    if (kind !== 'rumor') this.#pulls.delete(from)
    const now = this.#context.clock()
    // in strict mode, a third party can cause a gap, but can neither prevent one nor end the wait for a publisher
    const doubt = this.#context.signatures && { isExact: false, isFinal: false }
    const isNews = [...departures].reverse().map((each) => this.#merge({ ...each, ...doubt }, now, kind === 'rumor'))
    for (const { publisher: instance, isFinal } of doubt ? departures : []) {
      const publisher = this.#all.get(instance)
      if (publisher === undefined || publisher.peer !== undefined) continue
      if (isFinal) publisher.isRumoredFinal = true
      else publisher.mayReturn = true
    }
    const oldest = departures.at(-1)
    if (kind !== 'truncated' || oldest === undefined || isNews[0] !== true) return
    // Do not gossip departures from a truncated list. A recipient would not notice that it has missed older ones too.
    for (const { publisher } of departures.filter((_, i) => isNews.at(-1 - i)))
      this.#rumors.delete(this.#all.get(publisher) as RemotePublisher)
    this.#isTruncated = true
    this.#listener.onUnknownDepartures(now - oldest.idleMs)
  }

  /**
   * Gossips about recently departed publishers, and retries unanswered pull requests. Returns whether there is still
   * work to do.
   */
  tick(): boolean {
    const { router, peers } = this.#context
    this.evict()
    for (const peer of this.#unasked.splice(0, MAX_PULLS - this.#pulls.size)) if (peers.includes(peer)) this.#pull(peer)
    for (const [peer, ticks] of this.#pulls) {
      const pull: Departures = { tag: TOPIC_TAGS.departures, kind: 'pull', departures: [] }
      this.#pulls.set(peer, ticks + 1)
      if (isRetryDue(ticks + 1)) router.send(peer, pull, retryChannel(ticks))
    }
    const due: RemotePublisher[] = []
    for (const [publisher, ticks] of this.#rumors) {
      if (isRetryDue(ticks + 1) && publisher.peer === undefined) due.push(publisher)
      if (ticks + 1 < RUMOR.ticks) this.#rumors.set(publisher, ticks + 1)
      else this.#rumors.delete(publisher)
    }
    while (due.length > 0) {
      const rumor = this.#takeDatagram(due, 'rumor')
      for (const peer of peers.sample(RUMOR.fanout)) router.send(peer, rumor, 'datagram')
    }
    return this.#pulls.size + this.#unasked.length + this.#rumors.size > 0
  }

  /** Forgets the oldest departures beyond the limits. This closes their streams, so call it only between two steps. */
  evict(): void {
    if (this.#departed.size <= MAX_DEPARTED) return
    const { clock, options } = this.#context
    for (const [oldest, { at }] of this.#departed) {
      const isRecent = clock() - at < 2 * options.retentionMs
      if (this.#departed.size <= MAX_DEPARTED || (isRecent && this.#all.size <= MAX_PUBLISHERS)) break
      this.#departed.delete(oldest)
      this.#rumors.delete(oldest)
      this.#all.delete(oldest.instance)
      this.#isTruncated = true
      this.#listener.onEvicted(oldest)
    }
  }

  /** Schedules a request to `peer` for the list of departed publishers. */
  #pull(peer: PeerId): void {
    if (!this.#pulls.has(peer)) this.#pulls.set(peer, 0)
    if (this.#pulls.size > MAX_PULLS) this.#pulls.delete(this.#pulls.keys().next().value as PeerId)
    this.#context.wake()
  }

  /** Records this node's own observation that a publisher has disappeared or been replaced. */
  #witness(publisher: RemotePublisher, peer: PeerId | undefined, isFinal: boolean): void {
    publisher.peer = undefined
    publisher.isFinal ||= isFinal
    if (!publisher.isExact) {
      publisher.endedAt = this.#context.clock()
      publisher.observation = this.#context.env.random()
      addObservation(publisher, publisher.observation)
    }
    this.#markDeparted(publisher, peer)
    this.#spread(publisher)
    this.#listener.onDeparted(publisher)
  }

  /** Merges another member's report that a publisher has departed. Returns whether the report had new information. */
  #merge(
    { publisher: instance, name, topics, idleMs, observation, isExact, isFinal }: Departure,
    now: number,
    isRumor: boolean,
  ): boolean {
    if (instance === this.#context.instance) return false
    const publisher = this.ensure(instance, name)
    const merged = union(publisher.topics, topics)
    const hasNewTopics = merged?.length !== publisher.topics?.length
    publisher.topics = merged
    if (publisher.peer !== undefined && !isExact) return false // this node will see for itself
    const endedAt = now - idleMs
    const isNew = addObservation(publisher, observation)
    const isLater = !publisher.isExact && (isExact || (isNew && endedAt > publisher.endedAt + TOLERANCE_MS))
    if (!isLater && !hasNewTopics && (publisher.isFinal || !isFinal)) return false
    const isNews =
      publisher.endedAt === Number.NEGATIVE_INFINITY || (isLater && endedAt > publisher.endedAt + TOLERANCE_MS)
    if (isLater) Object.assign(publisher, { endedAt, observation, isExact })
    publisher.isFinal ||= isFinal
    if (publisher.peer !== undefined) return false
    this.#markDeparted(publisher, this.#departed.get(publisher)?.peer)
    if (isRumor || idleMs < 2 * this.#context.options.retentionMs) this.#spread(publisher)
    this.#listener.onDeparted(publisher)
    return isNews
  }

  #spread(publisher: RemotePublisher): void {
    if (!isTombstone(publisher)) return
    this.#rumors.set(publisher, 0)
    this.#context.wake()
  }

  #markLive(publisher: RemotePublisher, peer: PeerId): void {
    if (publisher.peer === peer) return
    this.#departed.delete(publisher)
    this.#live.set(peer, publisher)
    publisher.peer = peer
    publisher.name = this.#context.peers.nameOf(peer) // another member may have given it a false one
    publisher.isFinal = publisher.isExact
    publisher.isRumoredFinal = publisher.mayReturn = publisher.wasReplaced = false
    this.#listener.onReturned(publisher)
  }

  /**
   * Marks a publisher as departed. Its entry stays for a while, so that retransmissions of its messages are recognized
   * as duplicates.
   */
  #markDeparted(publisher: RemotePublisher, peer: PeerId | undefined): void {
    this.#departed.delete(publisher)
    this.#departed.set(publisher, { at: this.#context.clock(), peer })
  }

  #newest(): Departures {
    const departed = [...this.#departed.keys()].filter(isTombstone)
    departed.sort((a, b) => b.endedAt - a.endedAt)
    const message = this.#takeDatagram(departed, 'complete')
    return departed.length > 0 || this.#isTruncated ? { ...message, kind: 'truncated' } : message
  }

  /**
   * Builds a `Departures` message from the first publishers in the array, and removes those publishers. Takes as many
   * as fit in one datagram, and always at least one.
   */
  #takeDatagram(publishers: RemotePublisher[], kind: Departures['kind']): Departures {
    const { env, clock } = this.#context
    const now = clock()
    const departures = publishers.slice(0, MAX_DEPARTURES).map((publisher) => {
      const { instance, name = '', topics, endedAt, observation, isExact } = publisher
      const isFinal = publisher.isFinal || isReportedFinal(publisher)
      const idleMs = Math.min(Math.floor(now - endedAt), MAX_IDLE_MS)
      return { publisher: instance, name, topics, idleMs, observation, isExact, isFinal }
    })
    const message = (): Departures => ({ tag: TOPIC_TAGS.departures, kind, departures })
    while (departures.length > 1) {
      const share = env.packetBudget / env.sizeOf(message())
      if (share >= 1) break
      departures.length = Math.max(1, Math.floor(share * departures.length))
    }
    publishers.splice(0, departures.length)
    return message()
  }
}

/** Returns whether a filter includes a topic. */
export function matches(filter: TopicFilter, topic: string): boolean {
  return filter?.includes(hashTopic(topic)) ?? true
}

function isReportedFinal({ isRumoredFinal, mayReturn }: RemotePublisher): boolean {
  return isRumoredFinal === true && mayReturn !== true
}

/** Returns true if the publisher has published something, and its departure time is known. */
function isTombstone({ topics, endedAt }: RemotePublisher): boolean {
  return topics?.length !== 0 && endedAt > Number.NEGATIVE_INFINITY
}

/** Records a report of the publisher's departure, by the report's id. Returns false if the id was already known. */
function addObservation({ observations }: RemotePublisher, id: number): boolean {
  if (observations.includes(id)) return false
  if (observations.push(id) > MAX_OBSERVATIONS) observations.shift()
  return true
}

function union(a: TopicFilter, b: TopicFilter): TopicFilter {
  if (a === undefined || b === undefined) return undefined
  const all = [...new Set([...a, ...b])]
  return all.length > MAX_FILTER_HASHES ? undefined : all
}
