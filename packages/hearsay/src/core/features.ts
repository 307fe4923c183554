import type { MemberView } from './ports.ts'

/**
 * Optional hearsay features that a member can advertise, one bit each.
 *
 * The bits are added to {@link BASE} and sent as the member's maximum protocol version. memberlist's own versions end
 * at 5 and it accepts any higher maximum. The base (ASCII "h") is far above that, so a future memberlist is not
 * mistaken for hearsay.
 */
export const FEATURES = {
  /** Sends and reads heartbeats for failure detection. */
  heartbeats: 1,
  /** Participates in the overlay that carries broadcasts and topics. */
  broadcasts: 2,
  /** Reports which members it can reach, and votes on the cluster configuration. */
  partition: 4,
} as const

/** The name of a feature that a member can advertise. */
export type Feature = keyof typeof FEATURES

const BASE = 0x68
const FEATURE_MASK = 7
/** The index of the maximum protocol version in `[min, max, current, …]`. */
const MAX_VERSION_INDEX = 1

/** Returns `versions` with the given features encoded in the maximum protocol version. */
export function withFeatures(versions: readonly number[], features: readonly Feature[]): readonly number[] {
  if (features.length === 0) return versions
  const sum = features.reduce((bits, feature) => bits | FEATURES[feature], BASE)
  return versions.map((version, i) => (i === MAX_VERSION_INDEX ? sum : version))
}

/** Returns whether a member advertises a feature. */
export function hasFeature({ versions }: Pick<MemberView, 'versions'>, feature: Feature): boolean {
  const maxVersion = versions[MAX_VERSION_INDEX] ?? 0
  return (maxVersion & ~FEATURE_MASK) === BASE && (maxVersion & FEATURES[feature]) !== 0
}
