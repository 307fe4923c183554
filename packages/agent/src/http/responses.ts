import type {
  Aggregate,
  Coordinate,
  JoinResult,
  LeaveResult,
  Member,
  MessageTrace,
  NodeEvent,
  NodeStats,
  Partition,
  PartitionView,
  PublishResult,
  QueryAnswer,
  QuerySummary,
  ReceivedQuery,
  SendResult,
  TopicGap,
  TopicMessage,
  UserEventDelivery,
} from 'hearsay'
import type { MessageArrival } from 'hearsay/unstable/admin'
import { describeStructured } from '../describe-structured.ts'
import type { CatalogStats, FederationStats, PayloadsStats } from 'hearsay/plugins'
import type { HandlerStats } from '../handlers/handler-stats.ts'

/** The version of the JSON API. It increases when a field is removed or changes meaning, but not when one is added. */
export const SCHEMA = 1

/** The version field of every JSON response. */
export interface Versioned {
  readonly schema: typeof SCHEMA
}

/** The response to `GET members`. */
export interface MembersResponse extends Versioned {
  readonly members: readonly Member[]
}

/** The counters of an agent's node. */
export interface AgentStats extends NodeStats, PayloadsStats {
  readonly catalog: CatalogStats
  readonly federation: FederationStats
}

/** The response to `GET stats`. */
export interface StatsResponse extends Versioned, AgentStats {}

/** The response to `GET info`. */
export interface InfoResponse extends Versioned {
  readonly name: string
  readonly address: string
  readonly http: string
  /** Null if the RPC server is disabled. */
  readonly rpc: RpcInfo | null
  /** The address of the HTTP API over TLS, or "off". */
  readonly https: string
  /** The address of the dedicated endpoint for health and metrics, or "off". */
  readonly monitor: string
  /** The address of the DNS server, or "off". */
  readonly dns: string
  readonly version: string
  readonly pid: number
  /** Milliseconds since the agent was started. */
  readonly uptimeMs: number
  /** How long a leaving agent waits for its peers to confirm receipt of its data, in milliseconds. */
  readonly leaveTimeoutMs: number
  readonly profile: string
  readonly dialect: string
  readonly encrypted: boolean
  readonly label: string | null
  readonly tags: Readonly<Record<string, string>>
  readonly stats: AgentStats
  /** Null if partition detection is disabled. */
  readonly partition: PartitionInfo | null
  /** The cluster-wide aggregates, by name. */
  readonly aggregates: Readonly<Record<string, AggregateInfo>>
  /** The counters of each event handler. */
  readonly handlers: readonly HandlerStats[]
}

/** The state of the Serf RPC server. */
export interface RpcInfo {
  readonly address: string
  /** The number of connected clients. */
  readonly clients: number
  /** The number of connections that were closed to make room for others. */
  readonly rejected: number
  /** The number of events and log lines that were dropped because clients were too slow. */
  readonly lost: number
}

/** The quorum status, and whether this node accepts writes. */
export type PartitionInfo = PartitionView & Pick<Partition, 'mayWrite'>

/** A cluster-wide aggregate in JSON form. */
export type AggregateInfo = Pick<Aggregate, 'nodes' | 'contributors' | 'mean' | 'min' | 'max'>

/** The response to `GET rtt`. */
export interface RttResponse extends Versioned {
  readonly a: string
  readonly b: string
  /** The estimated round-trip time, in milliseconds. */
  readonly rttMs: number
}

/** `GET coordinates`: the members whose coordinates are known. */
export interface CoordinatesResponse extends Versioned {
  readonly coordinates: readonly (Coordinate & { readonly name: string })[]
}

/** The response to `POST join`. */
export interface JoinResponse extends Versioned, JoinResult {}

/** The response to `POST bootstrap`. */
export interface BootstrapResponse extends Versioned {
  /** False if the agent was already in a cluster and, if it is a gateway, in a WAN pool. */
  readonly started: boolean
}

/** The response to `POST event`. */
export interface EventResponse extends Versioned, SendResult {}

/** The response to `POST publish`. */
export interface PublishResponse extends Versioned, PublishResult {}

/** The response to `GET trace`. `publisher` and `publishedAt` are null if no member has a record of the message. */
export interface TraceResponse extends Versioned, Pick<MessageTrace, 'id' | 'noRecord' | 'silent'> {
  readonly publisher: string | null
  /** Milliseconds since the Unix epoch. */
  readonly publishedAt: number | null
  readonly arrivals: readonly ArrivalLine[]
}

/** The arrival of a message at one member, in JSON form. */
export interface ArrivalLine extends Omit<MessageArrival, 'hops' | 'via'> {
  /** The hop count. Null if the message was recovered by repair. */
  readonly hops: number | null
  /** The peer that sent the message to this member. Null if this member is the publisher. */
  readonly via: string | null
}

/** `GET tags`, `PUT tags`, `PATCH tags`. */
export interface TagsResponse extends Versioned {
  readonly tags: Readonly<Record<string, string>>
}

/** The response to `POST remove`. */
export interface RemoveResponse extends Versioned {
  readonly removed: true
  /** Set if the agent did not list the member. With `prune`, set only if no other member has known the name either. */
  readonly unlisted?: true
}

/** The response to `POST leave`. */
export interface LeaveResponse extends Versioned, LeaveResult {
  readonly left: true
}

/** The response to `GET health/live`. */
export interface LiveResponse extends Versioned {
  readonly live: true
}

/** The response to `GET health/ready`. */
export interface ReadyResponse extends Versioned {
  readonly ready: boolean
  /** Why the agent is not ready. */
  readonly reason?: string
}

/** The response to `GET openapi.json`. */
export interface OpenApiDocument {
  /** The version of the OpenAPI specification. */
  readonly openapi: string
  readonly [field: string]: unknown
}

/** The body of an error response. */
export interface ErrorResponse extends Versioned {
  readonly error: { readonly code: string; readonly message: string }
}

/**
 * One line of `GET events`: a node event. A payload is always given as base64. If the payload is valid UTF-8, it is
 * also given as text.
 */
export type EventLine =
  | Exclude<NodeEvent, { readonly type: 'broadcast' | 'broadcast-gap' | 'event' | 'query' }>
  | { readonly type: 'broadcast'; readonly at: number; readonly message: BroadcastLine }
  | { readonly type: 'broadcast-gap'; readonly at: number; readonly gap: TopicGapLine }
  | { readonly type: 'event'; readonly at: number; readonly event: UserEventLine }
  | { readonly type: 'query'; readonly at: number; readonly query: QueryLine }

/** A payload in JSON form. */
export interface PayloadLine {
  /** The payload in base64. */
  readonly payload: string
  /** The payload as text, or null if it is not valid UTF-8. */
  readonly text: string | null
  /** The value in JavaScript's notation, if the payload is in the format of the `structured` codec. */
  readonly structured?: string
}

/** A user event in JSON form. */
export interface UserEventLine extends PayloadLine {
  readonly name: string
  readonly ltime: number
  readonly coalesce: boolean
}

/** A received query in JSON form. */
export interface QueryLine extends PayloadLine {
  /** The id to pass to `POST respond`. */
  readonly id: string
  readonly name: string
  readonly from: string
  readonly remainingMs: number
}

/** One line in the output of `POST query`: a response, an acknowledgment, or the final summary. */
export type QueryResponseLine =
  | ({ readonly type: QueryAnswer['type'] } & Pick<QueryAnswer, 'from' | 'afterMs'> & PayloadLine)
  | ({ readonly type: 'summary' } & QuerySummary)

/** The response to `POST respond`. */
export interface RespondResponse extends Versioned {
  readonly responded: true
}

/** A broadcast in JSON form. */
export interface BroadcastLine extends PayloadLine {
  readonly id: string
  readonly from: string
}

/** One line of `GET subscribe`: a message or a gap. */
export type TopicLine =
  | { readonly type: 'message'; readonly at: number; readonly message: TopicMessageLine }
  | { readonly type: 'gap'; readonly at: number; readonly gap: TopicGapLine }

/** A topic message in JSON form. */
export interface TopicMessageLine extends BroadcastLine {
  readonly sequence: number
  /** Null if the message was recovered by repair. */
  readonly hops: number | null
}

/** Messages that a subscriber missed. */
export interface TopicGapLine extends Pick<TopicGap, 'reason'> {
  /** The publisher of the missed messages. Null if the publisher is unknown, or if there might be more than one. */
  readonly from: string | null
  /** The number of missed messages, or null if the number is unknown. */
  readonly missed: number | null
}

/** Converts a gap to JSON form. */
export function toGapLine({ from, missed, reason }: TopicGap): TopicGapLine {
  return { from: from ?? null, missed: missed ?? null, reason }
}

/** Converts a node event to JSON form. */
export function toEventLine(event: NodeEvent): EventLine {
  if (event.type === 'broadcast') {
    const { id, from, payload } = event.message
    return { type: 'broadcast', at: event.at, message: { id, from, ...payloadLine(payload) } }
  }
  if (event.type === 'broadcast-gap') return { type: 'broadcast-gap', at: event.at, gap: toGapLine(event.gap) }
  if (event.type === 'query') return { type: 'query', at: event.at, query: toQueryLine(event.query) }
  if (event.type !== 'event') return event
  return { type: 'event', at: event.at, event: toUserEventLine(event.event) }
}

/** Converts a received query to JSON form. */
export function toQueryLine({ id, name, from, remainingMs, payload }: ReceivedQuery): QueryLine {
  return { id, name, from, remainingMs, ...payloadLine(payload) }
}

/** Converts a user event to JSON form. */
export function toUserEventLine({ name, ltime, coalesce, payload }: UserEventDelivery): UserEventLine {
  return { name, ltime, coalesce, ...payloadLine(payload) }
}

/** Converts a message trace to a response body. */
export function toTraceResponse({ publisher, publishedAt, arrivals, ...trace }: MessageTrace): TraceResponse {
  const lines = arrivals.map(({ hops, via, ...rest }) => ({ ...rest, hops: hops ?? null, via: via ?? null }))
  return { schema: SCHEMA, ...trace, publisher: publisher ?? null, publishedAt: publishedAt ?? null, arrivals: lines }
}

/** Converts a topic message to JSON form. */
export function toMessageLine({ at, id, from, sequence, hops, payload }: TopicMessage): TopicLine {
  return { type: 'message', at, message: { id, from, sequence, hops: hops ?? null, ...payloadLine(payload) } }
}

/** Converts a query response to JSON form. */
export function toQueryResponseLine({ type, from, afterMs, payload }: QueryAnswer): QueryResponseLine {
  return { type, from, afterMs, ...payloadLine(payload) }
}

/** Converts a payload to JSON form. */
export function payloadLine(payload: Uint8Array): PayloadLine {
  const bytes = Buffer.from(payload)
  const structured = describeStructured(bytes)
  return { payload: bytes.toString('base64'), text: decodeText(bytes), ...(structured && { structured }) }
}

function decodeText(bytes: Buffer): string | null {
  try {
    return new TextDecoder('utf8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return null
  }
}
