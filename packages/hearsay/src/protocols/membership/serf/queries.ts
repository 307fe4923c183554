import { LamportClock } from '../../../base/lamport-clock.ts'
import { ceilLog10 } from '../../../base/logarithm.ts'
import { drawn } from '../../../base/rng.ts'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { Membership } from '../../../core/ports.ts'
import { SERF_TAGS } from '../../../core/tags.ts'
import type { SerfEvent } from './events.ts'
import { LANES } from './lanes.ts'
import {
  type Query,
  QUERY_FLAGS,
  type QueryMessage,
  type QueryResponse,
  type Relay,
  RESPONSE_FLAGS,
} from './messages.ts'
import type { SerfOptions } from './options.ts'
import { isFor, type TagMatcher } from './query-filter.ts'
import { RecentRing } from './recent-ring.ts'

/** Members whom a node tells of its query by itself: see the like of user events. */
const TOLD = 16
/** memberlist's version from which on members hand answers on. */
const RELAY_VERSION = 5
/** Answers in names that nobody knows: members who came this moment, or a flood of invented ones. */
const MAX_STRANGERS = 1024
const NOTHING = new Uint8Array(0)

/** What a node asks. */
export type Question = Pick<Query, 'name' | 'payload' | 'filters' | 'relayFactor' | 'timeoutMs'> & {
  /** Whether members say at once that they have it. */
  readonly wantsAcks: boolean
}

/** A query of this node that is still open. */
interface Asked {
  readonly query: Query
  readonly timer: TimerId
  readonly acks: Set<string>
  readonly responses: Set<string>
}

/**
 * For how long Serf waits for answers unless told otherwise, ms.
 * @param n live members, this node included
 */
export function defaultQueryMs(gossipIntervalMs: number, { queryTimeoutMult }: SerfOptions, n: number): number {
  return gossipIntervalMs * queryTimeoutMult * ceilLog10(n + 1)
}

/** Questions to the cluster, and the answers to them: each member may answer once, directly to who has asked. */
export class Queries {
  /** Orders queries; its time is part of what members exchange. */
  readonly clock: LamportClock = new LamportClock()
  readonly #env: Env
  readonly #membership: Membership
  readonly #matchesTags: TagMatcher
  readonly #timerKind: number
  readonly #recent: RecentRing<number>
  readonly #asked = new Map<number, Asked>()

  constructor(env: Env, membership: Membership, options: SerfOptions, matchesTags: TagMatcher, timerKind: number) {
    this.#env = env
    this.#membership = membership
    this.#matchesTags = matchesTags
    this.#timerKind = timerKind
    this.#recent = new RecentRing(
      options.eventBuffer,
      (a, b) => a === b,
      () => 8,
    )
  }

  /** Queries up to this time were seen by an earlier life of the node. */
  resume(seen: number): void {
    this.clock.witness(seen)
    this.#recent.ignoreBefore(seen + 1)
  }

  /** The message of a question, as it would be sent now. */
  compose({ wantsAcks, ...question }: Question): Query {
    const source = { source: this.#env.self, sourceNode: this.#membership.node }
    const flags = wantsAcks ? QUERY_FLAGS.wantsAck : 0
    return { tag: SERF_TAGS.query, ltime: this.clock.time, id: this.#freeId(), ...source, flags, ...question }
  }

  /** Asks; answers come as events that name the query, this node's own answer among them. */
  ask(query: Query): void {
    const timer = this.#env.setTimer(query.timeoutMs, this.#timerKind, query.id)
    this.#asked.set(query.id, { query, timer, acks: new Set(), responses: new Set() })
    this.#onQuery(query)
    this.#tellAtOnce(query)
  }

  /** Answers to the query are not waited for any more. */
  cancel({ id }: Query): void {
    const asked = this.#asked.get(id)
    if (asked === undefined) return
    this.#env.clearTimer(asked.timer)
    this.#asked.delete(id)
  }

  /** The message of an answer. */
  composeResponse({ ltime, id }: Query, payload: Uint8Array, flags = 0): QueryResponse {
    return { tag: SERF_TAGS.queryResponse, ltime, id, from: this.#membership.node, flags, payload }
  }

  /** Sends an answer to who has asked, and through others if the query wants that. */
  respond(query: Query, response: QueryResponse): void {
    if (query.source === undefined) return
    this.#deliver(query.source, response)
    if (query.source === this.#env.self) return
    const relay: Relay = { tag: SERF_TAGS.relay, destination: query.source, node: query.sourceNode, response }
    for (const helper of this.#helpers(query.relayFactor, query.source)) this.#membership.tellOne(helper, relay)
  }

  onMessage(message: QueryMessage): void {
    if (message.tag === SERF_TAGS.query) this.#onQuery(message)
    else if (message.tag === SERF_TAGS.queryResponse) this.#onResponse(message)
    else this.#onRelay(message)
  }

  /** The time for answers to one of our queries is over. */
  onTimer(id: number): void {
    const asked = this.#asked.get(id)
    if (asked === undefined) return
    this.#asked.delete(id)
    this.#tell({ type: 'query-end', query: asked.query })
  }

  /** Members that the query names are told first of all: of newcomers gossip may not know yet. */
  #tellAtOnce(query: Query): void {
    const named = query.filters.find((filter) => filter.kind === 'nodes')?.nodes
    if (named === undefined) return this.#membership.tell(query, TOLD)
    for (const node of named.slice(0, TOLD)) {
      const peer = this.#membership.find(node)?.peer
      if (peer !== undefined && peer !== this.#env.self) this.#membership.tellOne(peer, query)
    }
  }

  #onQuery(query: Query): void {
    this.clock.witness(query.ltime)
    if (!this.#recent.admit(query.ltime, query.id, this.clock.time)) return
    if ((query.flags & QUERY_FLAGS.staysHere) === 0) this.#membership.broadcast(query, LANES.queries)
    if (!isFor(query.filters, this.#membership.node, this.#matchesTags)) return
    if ((query.flags & QUERY_FLAGS.wantsAck) !== 0) {
      this.respond(query, this.composeResponse(query, NOTHING, RESPONSE_FLAGS.isAck))
    }
    this.#tell({ type: 'query', query, deadline: this.#env.now() + query.timeoutMs })
  }

  #onResponse({ ltime, id, from, flags, payload }: QueryResponse): void {
    const asked = this.#asked.get(id)
    if (asked === undefined || asked.query.ltime !== ltime) return
    const isAck = (flags & RESPONSE_FLAGS.isAck) !== 0
    const heard = isAck ? asked.acks : asked.responses
    if (heard.has(from) || heard.size >= this.#membership.memberCount + MAX_STRANGERS) return
    heard.add(from)
    this.#tell({ type: 'query-answer', query: asked.query, from, isAck, payload })
  }

  /** Only members are handed answers: else anybody could have us send what he likes to whom he likes. */
  #onRelay({ destination, node, response }: Relay): void {
    if (this.#membership.find(node)?.peer === destination) this.#deliver(destination, response)
  }

  #deliver(to: PeerId, response: QueryResponse): void {
    if (to === this.#env.self) this.#onResponse(response)
    else this.#membership.tellOne(to, response)
  }

  /** Random live members that hand answers on; none if there are too few, as with Serf. */
  #helpers(count: number, source: PeerId): PeerId[] {
    if (count === 0 || this.#membership.liveCount < count + 1) return []
    const able = [...this.#membership.members()].filter(
      ({ peer, state, versions }) =>
        state === 'alive' && (versions[1] ?? 0) >= RELAY_VERSION && peer !== source && peer !== this.#env.self,
    )
    return drawn(able, count, () => this.#env.random()).map(({ peer }) => peer)
  }

  /** 31 random bits, as Serf has them. */
  #freeId(): number {
    const id = this.#env.random() >>> 1
    return this.#asked.has(id) ? this.#freeId() : id
  }

  #tell(event: SerfEvent): void {
    this.#env.emit(event)
  }
}
