import type { Message } from '../../../core/message.ts'

/** The tags of the store replica messages. */
export const STORE_TAGS = {
  writeAck: 0,
  updates: 1,
  request: 2,
  response: 3,
  want: 4,
  batch: 5,
} as const

/** Pushes records that are new to the sender. */
export interface RecordPush extends Message {
  readonly tag: typeof STORE_TAGS.updates
  /** A random id if the sender requests an acknowledgment, otherwise 0. */
  readonly requestId: number
  /** Whether the writer is pushing to all peers directly, in which case receivers do not forward the records. */
  readonly isDirect: boolean
  readonly records: readonly Uint8Array[]
}

/** Acknowledges that the records of a push are durable. */
export interface PushAck extends Message {
  readonly tag: typeof STORE_TAGS.writeAck
  /** The id of the push. */
  readonly requestId: number
}

/** A request or response in an anti-entropy exchange. */
interface ExchangeMessage extends Message {
  /** A random 32-bit request id, echoed in the response. */
  readonly requestId: number
}

/** The fields common to reconciliation requests and responses. */
interface ReconcileMessage extends ExchangeMessage {
  /** The time of the sender's last recorded sync, in milliseconds since the Unix epoch, or 0 if it has never synced. */
  readonly syncedUntilMs: number
  /** A message of the set reconciliation protocol. */
  readonly body: Uint8Array
}

/** One request of a set reconciliation. */
export interface ReconcileRequest extends ReconcileMessage {
  readonly tag: typeof STORE_TAGS.request
  /** The id of the reconciliation secret. See `responder-cache.ts`. */
  readonly secret: number
}

/** The response to a {@link ReconcileRequest}. */
export interface ReconcileResponse extends ReconcileMessage {
  readonly tag: typeof STORE_TAGS.response
}

/** Requests records by id. */
export interface FetchRequest extends ExchangeMessage {
  readonly tag: typeof STORE_TAGS.want
  /** Record ids of 32 bytes each. */
  readonly ids: readonly Uint8Array[]
}

/** One batch of the response to a {@link FetchRequest}. */
export interface RecordBatch extends ExchangeMessage {
  readonly tag: typeof STORE_TAGS.batch
  readonly records: readonly Uint8Array[]
  /** The index of this batch, starting at 0. Large batches may arrive out of order. */
  readonly number: number
  /** Whether this is the last batch of the response. */
  readonly isLast: boolean
}

/** Any message that a store replica sends. */
export type StoreMessage = RecordPush | PushAck | ReconcileRequest | ReconcileResponse | FetchRequest | RecordBatch
