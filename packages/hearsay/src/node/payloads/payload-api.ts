/** How far it is. */
export interface PayloadProgress {
  /** Bytes of the whole payload. */
  readonly size: number
  /** Bytes that are here and checked. */
  readonly bytes: number
  /** Bytes of them that other members have sent since the call; the rest lay here already. */
  readonly fetched: number
}

/** How to share a payload. */
export interface ShareOptions {
  /** Ends it, whether it is still under way or offered already. */
  readonly signal?: AbortSignal
  /** Is told after each chunk of 64 KiB. */
  readonly onProgress?: (progress: PayloadProgress) => void
}

/** How to fetch a payload. */
export interface FetchOptions extends ShareOptions {
  /** How long it may go without progress, also while nobody has it, ms. Default 60000. */
  readonly patienceMs?: number
  /** A payload of more bytes is refused. Default: none is, up to 110 GiB. */
  readonly maxBytes?: number
}

/** What large payloads have done since the node's start. */
export interface PayloadStats {
  /** Payloads that are offered now. */
  readonly offered: number
  /** Payloads that are fetched now. */
  readonly fetching: number
  /** Parts, of up to 64 KiB, that were sent. */
  readonly partsSent: number
  readonly partsReceived: number
  /** Parts that had come already. */
  readonly unwanted: number
  /** Parts that were not what they should be. */
  readonly bad: number
  /** Parts that did not come in time, and were asked for elsewhere. */
  readonly stalled: number
}
