import type { Coordinate } from '../../../hearsay/src/protocols/membership/coordinates/coordinate.ts'
import type { JoinResult, Member, NodeEvent, NodeStats, SendResult, UserEventDelivery } from '../../../hearsay/src/node/api.ts'
import type { PartitionView } from '../../../hearsay/src/node/partition-api.ts'
import type { Partition } from '../../../hearsay/src/node/partition.ts'
import type { QueryAnswer, QuerySummary } from '../../../hearsay/src/node/queries/query-api.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'
import type { Published, TopicGap, TopicMessage } from '../../../hearsay/src/node/topic-api.ts'
import type { MessageArrival, MessageTrace } from '../../../hearsay/src/node/tracing.ts'
import type { Aggregate } from '../../../hearsay/src/protocols/state/index.ts'
import type { HandlerStats } from '../handlers/handler-stats.ts'

/** Goes up when a field changes its meaning or goes away; new fields do not raise it. */
export const SCHEMA = 1

/** What every answer carries. */
export interface Versioned {
  readonly schema: typeof SCHEMA
}

/** `GET members`. */
export interface MembersAnswer extends Versioned {
  readonly members: readonly Member[]
}

/** `GET stats`. */
export interface StatsAnswer extends Versioned, NodeStats {}

/** `GET info`. */
export interface InfoAnswer extends Versioned {
  readonly name: string
  readonly address: string
  readonly http: string
  /** Null if the agent does not answer Serf's clients. */
  readonly rpc: RpcAnswer | null
  /** Where health and metrics alone are answered, or "off". */
  readonly monitor: string
  readonly version: string
  readonly pid: number
  /** Milliseconds since the agent was started. */
  readonly uptimeMs: number
  readonly profile: string
  readonly dialect: string
  readonly encrypted: boolean
  readonly label: string | null
  readonly tags: Readonly<Record<string, string>>
  readonly stats: NodeStats
  /** Null if the agent does not watch for partitions. */
  readonly partition: PartitionAnswer | null
  /** By name: what all nodes have together of each quantity that any has. */
  readonly aggregates: Readonly<Record<string, AggregateAnswer>>
  /** Programs that are run for events, and how they have fared. */
  readonly handlers: readonly HandlerStats[]
}

/** How it stands with Serf's clients. */
export interface RpcAnswer {
  readonly address: string
  /** Those that are connected. */
  readonly clients: number
  /** Clients that were sent away, because too many were there. */
  readonly refused: number
  /** Events and lines of the log that clients were too slow for. */
  readonly lost: number
}

/** How the cluster stands, and whether this node may write. */
export type PartitionAnswer = PartitionView & Pick<Partition, 'mayWrite'>

/** A quantity as JSON can say it. */
export type AggregateAnswer = Pick<Aggregate, 'nodes' | 'contributors' | 'mean' | 'least' | 'greatest'>

/** `GET rtt`. */
export interface RttAnswer extends Versioned {
  readonly a: string
  readonly b: string
  /** Estimated. */
  readonly rttMs: number
}

/** `GET coordinates`: of the members of whom it is known. */
export interface CoordinatesAnswer extends Versioned {
  readonly coordinates: readonly (Coordinate & { readonly name: string })[]
}

/** `POST join`. */
export interface JoinAnswer extends Versioned, JoinResult {}

/** `POST event`. */
export interface EventAnswer extends Versioned, SendResult {}

/** `POST publish`. */
export interface PublishAnswer extends Versioned, Published {}

/** `GET trace`; null where nothing is known. */
export interface TraceAnswer extends Versioned, Pick<MessageTrace, 'id' | 'unaware' | 'silent'> {
  readonly author: string | null
  /** Milliseconds since the epoch. */
  readonly publishedAt: number | null
  readonly arrivals: readonly ArrivalLine[]
}

/** How a message has come to one member, as JSON can say it. */
export interface ArrivalLine extends Omit<MessageArrival, 'hops' | 'via'> {
  /** Null if repair has brought it. */
  readonly hops: number | null
  /** Null at its author. */
  readonly via: string | null
}

/** `GET tags`, `PUT tags`, `PATCH tags`. */
export interface TagsAnswer extends Versioned {
  readonly tags: Readonly<Record<string, string>>
}

/** `POST remove`. */
export interface RemoveAnswer extends Versioned {
  readonly removed: true
}

/** `POST leave`. */
export interface LeaveAnswer extends Versioned {
  readonly left: true
}

/** What stands in the body of a refusal. */
export interface ErrorAnswer extends Versioned {
  readonly error: { readonly code: string; readonly message: string }
}

/** One line of `GET events`: a node's event whose payload, if it has one, is base64, and text where it is text. */
export type EventLine =
  | Exclude<NodeEvent, { readonly type: 'broadcast' | 'event' | 'query' }>
  | { readonly type: 'broadcast'; readonly at: number; readonly message: BroadcastLine }
  | { readonly type: 'event'; readonly at: number; readonly event: EventLinePayload }
  | { readonly type: 'query'; readonly at: number; readonly query: QueryLine }

/** Bytes as JSON can say them. */
export interface PayloadLine {
  /** Base64. */
  readonly payload: string
  /** The payload, if it is UTF-8. */
  readonly text: string | null
}

/** A user event as JSON can say it. */
export interface EventLinePayload extends PayloadLine {
  readonly name: string
  readonly ltime: number
  readonly coalesce: boolean
}

/** A query that has come, as JSON can say it. */
export interface QueryLine extends PayloadLine {
  /** For `POST respond`. */
  readonly id: string
  readonly name: string
  readonly from: string
  readonly remainingMs: number
}

/** One line of `POST query`: an answer, and in the end who has answered. */
export type QueryAnswerLine =
  | ({ readonly type: QueryAnswer['type'] } & Pick<QueryAnswer, 'from' | 'afterMs'> & PayloadLine)
  | ({ readonly type: 'summary' } & QuerySummary)

/** `POST respond`. */
export interface RespondAnswer extends Versioned {
  readonly responded: true
}

/** A broadcast as JSON can say it. */
export interface BroadcastLine extends PayloadLine {
  readonly id: string
  readonly from: string
}

/** One line of `GET subscribe`: a message, or how many were missed. */
export type TopicLine =
  | { readonly type: 'message'; readonly at: number; readonly message: TopicMessageLine }
  | { readonly type: 'gap'; readonly at: number; readonly gap: TopicGapLine }

/** A message of a topic as JSON can say it. */
export interface TopicMessageLine extends BroadcastLine {
  readonly sequence: number
  /** Null if repair has brought it. */
  readonly hops: number | null
}

/** Messages that a reader will not see. */
export interface TopicGapLine extends Pick<TopicGap, 'missed' | 'reason'> {
  /** Null if the reader was too slow, for whosever messages. */
  readonly from: string | null
}

/** A node's event as a line's object. */
export function toEventLine(event: NodeEvent): EventLine {
  if (event.type === 'broadcast') {
    const { id, from, payload } = event.message
    return { type: 'broadcast', at: event.at, message: { id, from, ...payloadLine(payload) } }
  }
  if (event.type === 'query') return { type: 'query', at: event.at, query: toQueryLine(event.query) }
  if (event.type !== 'event') return event
  return { type: 'event', at: event.at, event: toUserEventLine(event.event) }
}

/** A query that has come as JSON can say it. */
export function toQueryLine({ id, name, from, remainingMs, payload }: ReceivedQuery): QueryLine {
  return { id, name, from, remainingMs, ...payloadLine(payload) }
}

/** A user event as JSON can say it. */
export function toUserEventLine({ name, ltime, coalesce, payload }: UserEventDelivery): EventLinePayload {
  return { name, ltime, coalesce, ...payloadLine(payload) }
}

/** A trace as an answer. */
export function toTraceAnswer({ author, publishedAt, arrivals, ...trace }: MessageTrace): TraceAnswer {
  const lines = arrivals.map(({ hops, via, ...rest }) => ({ ...rest, hops: hops ?? null, via: via ?? null }))
  return { schema: SCHEMA, ...trace, author: author ?? null, publishedAt: publishedAt ?? null, arrivals: lines }
}

/** A message as a line's object. */
export function toMessageLine({ at, id, from, sequence, hops, payload }: TopicMessage): TopicLine {
  return { type: 'message', at, message: { id, from, sequence, hops: hops ?? null, ...payloadLine(payload) } }
}

/** An answer to a query as a line's object. */
export function toAnswerLine({ type, from, afterMs, payload }: QueryAnswer): QueryAnswerLine {
  return { type, from, afterMs, ...payloadLine(payload) }
}

/** Bytes as a line's object. */
export function payloadLine(payload: Uint8Array): PayloadLine {
  const bytes = Buffer.from(payload)
  return { payload: bytes.toString('base64'), text: textOf(bytes) }
}

function textOf(bytes: Buffer): string | null {
  try {
    return new TextDecoder('utf8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return null
  }
}
