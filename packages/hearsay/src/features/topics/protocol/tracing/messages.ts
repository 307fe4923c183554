import type { PeerId } from '../../../../core/env.ts'
import type { Message } from '../../../../core/message.ts'

/** The tags of the tracing messages. */
export const TRACE_TAGS = {
  request: 0,
  response: 1,
} as const

/** Asks a node how a publication arrived. */
export interface TraceRequest extends Message {
  readonly tag: typeof TRACE_TAGS.request
  /** The request id, echoed in the response. */
  readonly number: number
  readonly origin: number
  readonly sequence: number
}

/** The response to a {@link TraceRequest}. */
export interface TraceResponse extends Message {
  readonly tag: typeof TRACE_TAGS.response
  readonly number: number
  /** Omitted if the publication has not arrived or has been evicted. */
  readonly arrival?: ReportedArrival | undefined
}

/** An arrival as sent to another node. The time is relative, because clocks are not synchronized. */
export interface ReportedArrival {
  readonly agoUs: number
  readonly from: PeerId
  readonly duplicates: number
  /** Omitted if the publication was recovered by repair. */
  readonly hops?: number | undefined
}

/** The messages of the tracing protocol. */
export type TraceMessage = TraceRequest | TraceResponse
