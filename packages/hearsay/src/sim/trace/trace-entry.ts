/** All kinds of trace entry. Do not reorder them, because the trace hash depends on their indexes. */
export const TRACE_KINDS = [
  'start',
  'timer',
  'datagram',
  'datagram-lost',
  'datagram-dropped',
  'stream-opened',
  'stream-request',
  'stream-reply',
  'stream-failed',
  'emit',
  'crash',
  'restart',
  'pause',
  'resume',
  'lag',
  'action',
  'hold',
  'release',
  'cpu',
  'clock',
] as const

/** The kind of a {@link TraceEntry}. */
export type TraceKind = (typeof TRACE_KINDS)[number]

/** One recorded event of a run. */
export interface TraceEntry {
  /** Virtual time in milliseconds. */
  readonly at: number
  readonly kind: TraceKind
  /** The index of the node, or -1 if the entry records a scheduled action. */
  readonly node: number
  /** The index of the node at the other end of the message, or -1 if there is none. */
  readonly peer: number
  /** The message's tag, or the timer's kind. */
  readonly tag: number
  /** The message size in bytes. */
  readonly size: number
  /** For an arriving message, its send time in virtual milliseconds. Not part of the trace hash. */
  readonly sentAt?: number
  /** The type of the emitted event. Only `emit` entries have it. */
  readonly event?: string
}
