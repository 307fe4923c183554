import { integers, numbers, resolveOptions } from 'hearsay-common'

/** Options for large payload transfers. The defaults are hearsay's own, not those of the BitTorrent paper. */
export interface TransferOptions {
  /** How many requests for payload parts can be outstanding per peer. Default: 4 (256 KiB in flight). */
  readonly window: number
  /** Maximum outstanding part requests per payload, across all peers. Default: 24 (1.5 MiB). */
  readonly maxInFlight: number
  /**
   * How many peers a node asks for each payload. If those peers have none of the missing parts, the node asks more
   * peers. Default: 12.
   */
  readonly targetPeers: number
  /** The maximum number of peers per payload. Peers that contacted this node first also count. Default: 48. */
  readonly maxPeers: number
  /**
   * How long to wait for a peer to send a requested part before asking other peers, in milliseconds. The timeout
   * doubles each time the peer stalls. Default: 5000.
   */
  readonly stallTimeoutMs: number
  /** How often to look for more peers while no known peer can supply parts, in milliseconds. Default: 500. */
  readonly lookupIntervalMs: number
  /** How long to collect new parts before announcing them together, in milliseconds. Default: 20. */
  readonly announceDelayMs: number
  /** Maximum number of payloads served or fetched at once. Default: 256. */
  readonly maxTransfers: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function transferOptions(overrides: Partial<TransferOptions> = {}): TransferOptions {
  return resolveOptions<TransferOptions>('bulk', overrides, {
    window: [4, integers(1, 64)],
    maxInFlight: [24, integers(1, 1000)],
    targetPeers: [12, integers(1, 1000)],
    maxPeers: [48, integers(1, 1000)],
    stallTimeoutMs: [5000, numbers(1, 100_000_000)],
    lookupIntervalMs: [500, numbers(1, 100_000_000)],
    announceDelayMs: [20, numbers(1, 100_000_000)],
    maxTransfers: [256, integers(1, 1000)],
  })
}
