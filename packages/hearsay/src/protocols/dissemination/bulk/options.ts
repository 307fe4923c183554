import { checkedNumbers, type Limit } from '../../../base/checked-numbers.ts'

/** Settings of large payloads. Defaults are our choice. */
export interface BulkOptions {
  /** Parts that a node asks one peer for at a time. Default 4: 256 KiB on the way. */
  readonly window: number
  /** Parts that it waits for at a time, of all peers together, for each payload. Default 24: 1.5 MiB. */
  readonly maxWanted: number
  /** Peers to whom it turns, for each payload, while they have something for it. Default 12. */
  readonly partners: number
  /** Peers with whom it exchanges a payload at most, those who turned to it among them. Default 48. */
  readonly maxPartners: number
  /** A peer that sends none of the parts that it was asked for in so long is given up, and has twice the time when it is asked again, ms. Default 5000. */
  readonly stallMs: number
  /** How often a node looks for others while it has nobody to ask, ms. Default 500. */
  readonly lookMs: number
  /** How long news of parts waits for more, ms. Default 20. */
  readonly tellAfterMs: number
  /** Payloads that a node sends or fetches at a time, at most. Default 256. */
  readonly maxTransfers: number
}

/** The defaults of {@link BulkOptions}. */
export const BULK_DEFAULTS: BulkOptions = {
  window: 4,
  maxWanted: 24,
  partners: 12,
  maxPartners: 48,
  stallMs: 5000,
  lookMs: 500,
  tellAfterMs: 20,
  maxTransfers: 256,
}

const MS: Limit = { least: 1, most: 100_000_000 }
const COUNT: Limit = { least: 1, most: 1000, whole: true }
const LIMITS = {
  window: { least: 1, most: 64, whole: true },
  maxWanted: COUNT,
  partners: COUNT,
  maxPartners: COUNT,
  stallMs: MS,
  lookMs: MS,
  tellAfterMs: MS,
  maxTransfers: COUNT,
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function bulkOptions(given: Partial<BulkOptions> = {}): BulkOptions {
  return checkedNumbers('bulk', BULK_DEFAULTS, LIMITS, given)
}
