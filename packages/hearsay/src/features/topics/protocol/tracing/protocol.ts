import type { PeerId } from '../../../../core/env.ts'
import type { LayerEvent } from '../../../../core/event.ts'
import { optional, PEER, record, UINT } from '../../../../core/fields.ts'
import type { Message } from '../../../../core/message.ts'
import type { Protocol } from '../../../../core/protocol.ts'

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
  /**
   * How the message arrived. Omitted if the message has not arrived, or if the record of its arrival has been evicted.
   */
  readonly arrival?: ReportedArrival | undefined
}

/** An arrival, in the form that is sent to other nodes. Its time is relative, because clocks are not synchronized. */
export interface ReportedArrival {
  readonly agoUs: number
  readonly from: PeerId
  readonly duplicates: number
  /** The hop count. Omitted if the message was retransmitted. */
  readonly hops?: number | undefined
}

/** The messages of the tracing protocol. */
export type TraceMessage = TraceRequest | TraceResponse

const ARRIVAL = record({ agoUs: UINT, from: PEER, duplicates: UINT, hops: optional(UINT) })

/** The wire protocol of `Tracer`. */
export const TRACE_PROTOCOL: Protocol<TraceMessage, TracedEvent> = {
  name: 'trace',
  id: 6,
  version: 1,
  tags: TRACE_TAGS,
  codecs: {
    [TRACE_TAGS.request]: record({ number: UINT, origin: UINT, sequence: UINT }),
    [TRACE_TAGS.response]: record({ number: UINT, arrival: optional(ARRIVAL) }),
  },
  trafficClass: () => 'control',
}

/** How a publication arrived at one node, as estimated by the node that runs the trace. */
export interface TracedArrival {
  readonly peer: PeerId
  /** How long ago the message arrived at the peer, in milliseconds. */
  readonly agoMs: number
  /** The maximum error of `agoMs` in either direction, in milliseconds. It is half the request's round-trip time. */
  readonly errorMs: number
  /** The node that sent the message to `peer`. If `peer` is the publisher, `from` equals `peer`. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the publication was lost and then repaired. */
  readonly hops: number | undefined
  readonly duplicates: number
}

/** Emitted when a trace completes or times out. */
export interface TracedEvent extends LayerEvent {
  readonly type: 'traced'
  /** The id returned by `Tracer.trace`. */
  readonly traceId: number
  readonly arrivals: readonly TracedArrival[]
  /** Nodes that have no record of the publication. */
  readonly noRecord: readonly PeerId[]
  /** Nodes that did not respond in time. */
  readonly silent: readonly PeerId[]
}
