import { checkedNumbers, type Limit } from '../../../base/checked-numbers.ts'

/** Settings of the rendezvous. Defaults are our choice. */
export interface RendezvousOptions {
  /** Members that keep the list of an interest: all of them have to fail at once for it to be forgotten. Default 3. */
  readonly keepers: number
  /** Who has an interest says so again within twice this time, ms: a keeper may have been started anew. Default 30000. */
  readonly renewMs: number
  /** Interests of which a node keeps the lists, at most; the oldest gives way. Default 4096. */
  readonly maxInterests: number
  /** Peers on a list, at most: those who said so last. Default 64. */
  readonly maxListed: number
  /** Peers that an answer names, at random. Default 16. */
  readonly maxNamed: number
}

/** The defaults of {@link RendezvousOptions}. */
export const RENDEZVOUS_DEFAULTS: RendezvousOptions = {
  keepers: 3,
  renewMs: 30_000,
  maxInterests: 4096,
  maxListed: 64,
  maxNamed: 16,
}

const MS: Limit = { least: 1, most: 1_000_000_000 }
const COUNT: Limit = { least: 1, most: 1_000_000, whole: true }
const LIMITS = {
  keepers: COUNT,
  renewMs: MS,
  maxInterests: COUNT,
  maxListed: COUNT,
  maxNamed: { least: 1, most: 64, whole: true },
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function rendezvousOptions(given: Partial<RendezvousOptions> = {}): RendezvousOptions {
  return checkedNumbers('rendezvous', RENDEZVOUS_DEFAULTS, LIMITS, given)
}
