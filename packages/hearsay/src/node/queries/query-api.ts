/** Whom a query asks, and for how long. */
export interface QueryOptions {
  /** Only members of these names. */
  readonly nodes?: readonly string[]
  /** Only members in whose tags these expressions match, by tag: `{ role: '^web' }`. RE2's syntax, as Serf has it. */
  readonly tags?: Readonly<Record<string, string>>
  /** Whether members say that they have the query, before they respond or if they never do. Default true. */
  readonly ack?: boolean
  /** Through how many others each answer is sent as well, for networks that lose much; up to 255. Default 0. */
  readonly relay?: number
  /** When answers come too late, ms, up to an hour. Default: Serf's, 3.2 s up to nine members in the profile `lan`. */
  readonly timeoutMs?: number
  /** Ends the query. */
  readonly signal?: AbortSignal
}

/** A member's response, or its word that it has the query. */
export interface QueryAnswer {
  readonly type: 'ack' | 'response'
  /** The member's name. */
  readonly from: string
  readonly payload: Uint8Array
  /** After the query was sent, ms. */
  readonly afterMs: number
}

/** What became of a query. Each member that was asked stands in one of the other lists, by name. */
export interface QuerySummary {
  /** Live members for whom the query is, as far as this node knows their tags, and others that have answered. */
  readonly asked: readonly string[]
  readonly responded: readonly string[]
  /** They have the query, but have not responded. */
  readonly acked: readonly string[]
  /** Nothing came from them. */
  readonly silent: readonly string[]
}
