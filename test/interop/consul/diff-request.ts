/**
 * One step of the check `consul-diff`. The steps of a file in `requests/` run in order, against a new Consul server and a
 * new hearsay agent. Both are named `n1`, in `dc1`, at 127.0.0.1.
 */
export type DiffRequest = (HttpRequest | DnsQuery) & {
  /**
   * Marks a deliberate difference, with words from its line under "Differences from Consul" in `docs/consul-and-serf.md`.
   * The check fails if that line is missing, or if the answers are equal after all.
   */
  readonly differs?: string
}

/**
 * An HTTP request. `{NAME}` in its path or body stands for a value that an earlier request has saved. The JSON string
 * `"{#NAME}"` becomes that value without quotes.
 */
export interface HttpRequest {
  /** Default: GET. */
  readonly method?: string
  /** The raw request target, such as `/v1/kv/a%2Fb?raw`. */
  readonly path: string
  /** An object is sent as JSON. */
  readonly body?: string | object
  readonly headers?: Readonly<Record<string, string>>
  /** Saves parts of each server's own answer, by dotted path: `{ session: 'ID', index: '0.ModifyIndex' }`. */
  readonly save?: Readonly<Record<string, string>>
  /** Compares only these dotted paths of the body, for endpoints that describe the program itself. `*` is any key. */
  readonly only?: readonly string[]
}

/** A DNS query, over UDP unless `isTcp` is set. */
export interface DnsQuery {
  readonly name: string
  /** Such as `'SRV'`. */
  readonly type: string
  readonly isTcp?: boolean
  /** The EDNS payload size. Default: no EDNS. */
  readonly udpSize?: number
}
