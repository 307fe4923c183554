/**
 * The maximum number of payloads that a node shares or fetches at once. Each payload costs an open file and periodic
 * messages.
 */
export const MAX_PAYLOADS = 256

/** Returns whether a string has the form of a payload id. */
export function isPayloadId(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text)
}

/** A leaving member's offer to hand over a payload that no other member holds. */
export interface PayloadOffer {
  /** The payload id: 64 hexadecimal digits, safe to use as a file name. */
  readonly id: string
  /**
   * The payload's size in bytes, as claimed by the offering member. To enforce the size, pass it to `node.fetch()` as
   * `maxBytes`.
   */
  readonly size: number
  /** The name of the member that offers the payload. */
  readonly from: string
}

/**
 * Handles a payload offer. To accept, call `node.fetch()` and return its promise. To decline, return without fetching.
 */
export type PayloadOfferHandler = (offer: PayloadOffer) => unknown

/** The progress of `node.share()` or `node.fetch()`. */
export interface PayloadProgress {
  /** Total size of the payload, in bytes. */
  readonly size: number
  /** Bytes that are available locally and verified. */
  readonly bytes: number
  /** How many of the `bytes` this call has downloaded. This node already had the rest. */
  readonly fetched: number
}

/** Options for `node.share()`. */
export interface ShareOptions {
  /**
   * Aborting this signal cancels the operation. If the operation has already completed, aborting makes the node stop
   * sharing the payload.
   */
  readonly signal?: AbortSignal | undefined
  /** Cancels the operation with `ERR_TIMEOUT` after this many milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined
  /**
   * Called after each 64 KiB chunk. If it throws, the node emits the warning `ERR_CALLBACK` and the operation
   * continues.
   */
  readonly onProgress?: (progress: PayloadProgress) => void
}

/** Options for `node.fetch()`. */
export interface FetchOptions extends ShareOptions {
  /**
   * The fetch rejects with `ERR_UNAVAILABLE` if it makes no progress for this many milliseconds. The timeout also runs
   * while no member is sharing the payload. Default: 60000.
   */
  readonly idleTimeoutMs?: number
  /**
   * Rejects with `ERR_TOO_LARGE` if the payload is larger than this many bytes. Default: the maximum payload size, 110
   * GiB.
   */
  readonly maxBytes?: number
}

/** Statistics of large payload transfers. Counters are totals since the node started. */
export interface PayloadStats {
  /** Payloads currently being shared. */
  readonly offered: number
  /** Payloads currently being fetched. */
  readonly fetching: number
  /** The number of parts sent to peers. A part is up to 64 KiB. */
  readonly partsSent: number
  /** Parts received and verified. */
  readonly partsReceived: number
  /** Parts that were duplicates or were otherwise not needed. */
  readonly unwanted: number
  /** Parts that failed verification. */
  readonly bad: number
  /** The number of parts that were requested again after a timeout. */
  readonly stalled: number
}
