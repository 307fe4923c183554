/** Options for `node.query()`. */
export interface QueryOptions {
  /** Restricts the query to members with these names. */
  readonly nodes?: readonly string[]
  /**
   * Restricts the query to members whose tags match these regular expressions, such as `{ role: '^web' }`. Uses RE2
   * syntax, as Serf does.
   */
  readonly tags?: Readonly<Record<string, string>>
  /**
   * Whether members acknowledge receipt of the query. An acknowledgment is separate from a response. Default: `true`.
   */
  readonly ack?: boolean
  /**
   * How many members relay a copy of each response, in addition to the direct response. At most 255. Useful on lossy
   * networks. Default: 0.
   */
  readonly relay?: number
  /**
   * How long to wait for responses, in milliseconds. The maximum is one hour. The default is computed as in Serf. For
   * example, a cluster of up to nine members with the `lan` profile waits 3.2 seconds.
   */
  readonly timeoutMs?: number
  /** Ends the query when aborted. */
  readonly signal?: AbortSignal
}

/** A member's acknowledgment of a query, or its response. */
export interface QueryAnswer {
  readonly type: 'ack' | 'response'
  /** The name of the responding member. */
  readonly from: string
  readonly payload: Uint8Array
  /** The time since the query was sent, in milliseconds. */
  readonly afterMs: number
}

/**
 * The outcome of a query, as lists of member names. Each member in `asked` is in exactly one of `responded`, `acked`
 * and `silent`.
 */
export interface QuerySummary {
  /**
   * The members that were asked. These are the live members that match the query's filters, as far as this node knows.
   * Any other member that replied is also included.
   */
  readonly asked: readonly string[]
  /** Members that responded. */
  readonly responded: readonly string[]
  /** Members that acknowledged the query but did not respond. */
  readonly acked: readonly string[]
  /** Members that sent neither an acknowledgment nor a response. */
  readonly silent: readonly string[]
}
