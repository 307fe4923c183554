import { ceilLog10, sampleItems } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../core/env.ts'
import { LamportClock } from '../../core/lamport-clock.ts'
import type { Membership } from '../../core/ports.ts'
import { isNameTooLong } from '../swim/limits.ts'
import type { SerfEvent } from './events.ts'
import { LANES } from './lanes.ts'
import {
  type Query,
  QUERY_FLAGS,
  type QueryMessage,
  type QueryResponse,
  type RelayMessage,
  RESPONSE_FLAGS,
  SERF_TAGS,
} from './messages.ts'
import type { SerfOptions } from './options.ts'
import { matchesFilters, type TagMatcher } from './query-filter.ts'
import { RecentRing } from './recent-ring.ts'

/** The number of members to which a query is sent directly. The query is also gossiped. */
const DIRECT_FANOUT = 16
/** The first memberlist protocol version that supports relaying responses. */
const RELAY_VERSION = 5
/**
 * The maximum number of unknown nodes that may respond to one query. The limit bounds memory use if responses carry
 * forged names.
 */
const MAX_UNKNOWN_RESPONDERS = 1024
/** The longest query timeout: one hour. */
export const MAX_QUERY_TIMEOUT_MS = 3_600_000
/** The longest time that a query may take to travel from a peer to this node, in milliseconds. */
const IN_FLIGHT_MS = 60_000
const EMPTY_PAYLOAD = new Uint8Array(0)

/** The parameters of an outgoing query. */
export type QueryParams = Pick<Query, 'name' | 'payload' | 'filters' | 'relayFactor' | 'timeoutMs'> & {
  /** Whether members acknowledge receipt. */
  readonly wantsAcks: boolean
}

/** An outgoing query that has not ended. */
interface PendingQuery {
  readonly query: Query
  readonly timer: TimerId
  readonly acks: Set<string>
  readonly responses: Set<string>
}

/**
 * Returns Serf's default query timeout, in milliseconds.
 * @param n - The number of live members, including this node.
 */
export function defaultQueryTimeoutMs(gossipIntervalMs: number, { queryTimeoutMult }: SerfOptions, n: number): number {
  return gossipIntervalMs * queryTimeoutMult * ceilLog10(n + 1)
}

/** Serf's query protocol. Queries are gossiped, and each member may respond once, directly to the sender. */
export class Queries {
  /** The Lamport clock for queries, synchronized by push-pull. */
  readonly clock: LamportClock
  readonly #env: Env
  readonly #membership: Membership
  readonly #options: SerfOptions
  readonly #timerKind: number
  readonly #recent: RecentRing<number>
  readonly #pending = new Map<number, PendingQuery>()
  /**
   * Deadlines for the queries that this node has missed. Once `overAt` has passed, the node ignores queries older than
   * the Lamport time `ltime`.
   */
  #missed: { readonly ltime: number; readonly overAt: number }[] = []
  #matchesTags: TagMatcher = () => false

  constructor(env: Env, membership: Membership, options: SerfOptions, timerKind: number) {
    this.#env = env
    this.#membership = membership
    this.#options = options
    this.#timerKind = timerKind
    this.clock = new LamportClock(() => membership.wallClock())
    this.#recent = new RecentRing(
      options.eventBuffer,
      (a, b) => a === b,
      () => 8,
    )
  }

  /** Sets the function that matches this node's tags. Without a matcher, queries with tag filters never match. */
  setTagMatcher(matchesTags: TagMatcher): void {
    this.#matchesTags = matchesTags
  }

  /** Ignores queries up to Lamport time `seen`, because they were sent before this node started or joined. */
  resume(seen: number): void {
    if (this.clock.witness(seen, true) === undefined) this.#recent.ignoreBefore(seen + 1)
  }

  /**
   * Records that this node has missed some queries. If those queries arrive later, they are accepted only for a limited
   * time.
   */
  noteMissed(): void {
    this.#expireMissed()
    const overAt = (Math.floor(this.#env.now() / IN_FLIGHT_MS) + 2) * IN_FLIGHT_MS // rounded to bound the list
    this.#missed = [...this.#missed.filter((missed) => missed.overAt < overAt), { ltime: this.clock.time, overAt }]
  }

  /** Builds a query message at the current Lamport time. */
  compose({ wantsAcks, ...params }: QueryParams): Query {
    const source = { source: this.#env.self, sourceNode: this.#membership.node }
    const flags = wantsAcks ? QUERY_FLAGS.wantsAck : 0
    return { tag: SERF_TAGS.query, ltime: this.clock.time, id: this.#freeId(), ...source, flags, ...params }
  }

  /** Sends a query. Responses, including this node's own, are emitted as `query-answer` events. */
  send(query: Query): void {
    const timer = this.#env.setTimer(query.timeoutMs, this.#timerKind, query.id)
    this.#pending.set(query.id, { query, timer, acks: new Set(), responses: new Set() })
    this.clock.tick()
    this.#onQuery(this.#env.self, query)
    this.#sendDirectly(query)
  }

  /** Stops waiting for responses to a query. */
  cancel({ id }: Query): void {
    const pending = this.#pending.get(id)
    if (pending === undefined) return
    this.#env.clearTimer(pending.timer)
    this.#pending.delete(id)
  }

  /** Builds a response message. */
  composeResponse({ ltime, id }: Query, payload: Uint8Array, flags = 0): QueryResponse {
    return { tag: SERF_TAGS.queryResponse, ltime, id, from: this.#membership.node, flags, payload }
  }

  /** Sends a response to the query's source, directly and through any requested relays. */
  respond(query: Query, response: QueryResponse): void {
    if (query.source === undefined) return
    this.#deliver(query.source, response)
    if (query.source === this.#env.self) return
    const relay: RelayMessage = { tag: SERF_TAGS.relay, destination: query.source, node: query.sourceNode, response }
    for (const peer of this.#pickRelays(query.relayFactor, query.source)) this.#membership.sendTo(peer, relay)
  }

  onMessage(from: PeerId, message: QueryMessage): void {
    const { queryLimit, queryResponseLimit } = this.#options
    const { wire } = message.tag === SERF_TAGS.relay ? message.response : message
    const limit = message.tag === SERF_TAGS.query ? queryLimit : queryResponseLimit
    if ((wire?.length ?? 0) > limit) this.#membership.reject(from, 'ERR_TOO_LARGE')
    else if (message.tag === SERF_TAGS.query) this.#onQuery(from, message)
    else if (message.tag === SERF_TAGS.queryResponse) this.#onResponse(from, message)
    else this.#onRelay(from, message)
  }

  /** Ends a query that has timed out. */
  onTimer(id: number): void {
    const pending = this.#pending.get(id)
    if (pending === undefined) return
    this.#pending.delete(id)
    this.#emit({ type: 'query-end', query: pending.query })
  }

  /**
   * Sends a query directly to some members, because gossip might not reach new members yet. If the query is addressed
   * to specific members, the recipients are chosen from those members.
   */
  #sendDirectly(query: Query): void {
    const named = query.filters.find((filter) => filter.kind === 'nodes')?.nodes
    if (named === undefined) return this.#membership.sendToAll(query, DIRECT_FANOUT)
    for (const node of named.slice(0, DIRECT_FANOUT)) {
      const peer = this.#membership.find(node)?.peer
      if (peer !== undefined && peer !== this.#env.self) this.#membership.sendTo(peer, query)
    }
  }

  #expireMissed(): void {
    const now = this.#env.now()
    for (const { ltime, overAt } of this.#missed) if (overAt <= now) this.#recent.ignoreBefore(ltime)
    this.#missed = this.#missed.filter(({ overAt }) => overAt > now)
  }

  #onQuery(from: PeerId, query: Query): void {
    this.#expireMissed()
    const outcome = this.clock.witness(query.ltime) ?? this.#recent.admit(query.ltime, query.id, this.clock.time)
    if (outcome === 'duplicate') return
    if (outcome !== 'new') return this.#membership.reject(from, outcome)
    // A node that is alone does not queue the broadcast, because the query would stay queued until another node joins,
    // and could then be sent after its timeout.
    if ((query.flags & QUERY_FLAGS.noBroadcast) === 0 && this.#membership.liveCount > 1)
      this.#membership.broadcast(query, LANES.queries)
    if (!matchesFilters(query.filters, this.#membership.node, this.#matchesTags)) return
    if ((query.flags & QUERY_FLAGS.wantsAck) !== 0) {
      this.respond(query, this.composeResponse(query, EMPTY_PAYLOAD, RESPONSE_FLAGS.isAck))
    }
    const timeoutMs = Math.min(Math.max(0, query.timeoutMs), MAX_QUERY_TIMEOUT_MS)
    this.#emit({ type: 'query', query, deadline: this.#env.now() + timeoutMs })
  }

  #onResponse(sender: PeerId, { ltime, id, from, flags, payload }: QueryResponse): void {
    const pending = this.#pending.get(id)
    if (pending === undefined || pending.query.ltime !== ltime) return
    const isAck = (flags & RESPONSE_FLAGS.isAck) !== 0
    const responders = isAck ? pending.acks : pending.responses
    if (responders.has(from)) return
    if (isNameTooLong(from)) return this.#membership.reject(sender, 'ERR_TOO_LARGE')
    if (responders.size >= this.#membership.memberCount + MAX_UNKNOWN_RESPONDERS)
      return this.#membership.reject(sender, 'ERR_TABLE_FULL')
    responders.add(from)
    this.#emit({ type: 'query-answer', query: pending.query, from, isAck, payload })
  }

  /**
   * Forwards a response, but only to a known member. Otherwise, anyone could use this node to send traffic to arbitrary
   * addresses.
   */
  #onRelay(from: PeerId, { destination, node, response }: RelayMessage): void {
    if (this.#membership.find(node)?.peer === destination) this.#deliver(destination, response)
    else this.#membership.reject(from, 'ERR_BAD_RELAY')
  }

  #deliver(to: PeerId, response: QueryResponse): void {
    if (to === this.#env.self) this.#onResponse(to, response)
    else this.#membership.sendTo(to, response)
  }

  /** Picks random live members as relays. As in Serf, picks none if the cluster is too small. */
  #pickRelays(count: number, source: PeerId): PeerId[] {
    if (count === 0 || this.#membership.liveCount < count + 1) return []
    const candidates = [...this.#membership.members()].filter(
      ({ peer, state, versions }) =>
        state === 'alive' && (versions[1] ?? 0) >= RELAY_VERSION && peer !== source && peer !== this.#env.self,
    )
    return sampleItems(candidates, count, () => this.#env.random()).map(({ peer }) => peer)
  }

  /** Returns an unused id of 31 random bits, as in Serf. */
  #freeId(): number {
    const id = this.#env.random() >>> 1
    return this.#pending.has(id) ? this.#freeId() : id
  }

  #emit(event: SerfEvent): void {
    this.#env.emit(event)
  }
}
