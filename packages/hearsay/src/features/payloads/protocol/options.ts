import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

/** Options for large payload transfers. The defaults are not from the paper. */
export interface TransferOptions {
  /** Maximum outstanding part requests per peer. Default: 4 (256 KiB in flight). */
  readonly window: number
  /** Maximum outstanding part requests per payload, across all peers. Default: 24 (1.5 MiB). */
  readonly maxInFlight: number
  /** Number of peers contacted per payload, as long as they have useful parts. Default: 12. */
  readonly targetPeers: number
  /** Maximum number of peers per payload, including those that contacted this node. Default: 48. */
  readonly maxPeers: number
  /**
   * How long a peer may send none of the requested parts before they are requested elsewhere, in milliseconds. Doubles
   * each time the peer stalls. Default: 5000.
   */
  readonly stallTimeoutMs: number
  /**
   * Interval between lookups for more peers while there are none to request parts from, in milliseconds. Default: 500.
   */
  readonly lookupIntervalMs: number
  /** How long announcements of new parts are batched, in milliseconds. Default: 20. */
  readonly announceDelayMs: number
  /** Maximum number of payloads served or fetched at once. Default: 256. */
  readonly maxTransfers: number
}

/** The default {@link TransferOptions}. */
export const TRANSFER_DEFAULTS: TransferOptions = {
  window: 4,
  maxInFlight: 24,
  targetPeers: 12,
  maxPeers: 48,
  stallTimeoutMs: 5000,
  lookupIntervalMs: 500,
  announceDelayMs: 20,
  maxTransfers: 256,
}

const MS: NumberRange = { min: 1, max: 100_000_000 }
const COUNT: NumberRange = { min: 1, max: 1000, integer: true }
const LIMITS = {
  window: { min: 1, max: 64, integer: true },
  maxInFlight: COUNT,
  targetPeers: COUNT,
  maxPeers: COUNT,
  stallTimeoutMs: MS,
  lookupIntervalMs: MS,
  announceDelayMs: MS,
  maxTransfers: COUNT,
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function transferOptions(overrides: Partial<TransferOptions> = {}): TransferOptions {
  return resolveNumericOptions('bulk', TRANSFER_DEFAULTS, LIMITS, overrides)
}
