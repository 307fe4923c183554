import type { MemberRecord, Versions } from './messages.ts'

/**
 * The memberlist protocol versions: minimum 1, maximum 5 and current 2. Version 3 adds TCP pings, 4 adds nacks, and 5
 * adds checksums.
 */
const MEMBERLIST_VERSIONS: Versions = [1, 5, 2]

/** The protocol versions of a member that runs plain memberlist, such as an Alertmanager. */
export const BARE_VERSIONS: Versions = [...MEMBERLIST_VERSIONS, 0, 0, 0]

/** The versions of a Serf member. */
export const SERF_VERSIONS: Versions = [...MEMBERLIST_VERSIONS, 2, 5, 5]

/** The first version that supports TCP pings. */
export const STREAM_PING_VERSION = 3
/** The first version that supports nacks. */
export const NACK_VERSION = 4
/** The first version that supports checksums. */
export const CHECKSUM_VERSION = 5

/** Returns whether a version range is invalid. A missing range counts as valid. */
export function areInvalidVersions(versions: Versions): boolean {
  const [min = 0, max = 0] = versions
  return versions.length >= 3 && (min === 0 || max === 0 || min > max)
}

/** The member fields that are needed to check versions. */
export type Versioned = Pick<MemberRecord, 'node' | 'state' | 'versions'>

/**
 * Checks two member tables for compatibility. Each protocol version in use must be supported by all alive members.
 * @returns An error message about an incompatible member, or `undefined`.
 */
export function findIncompatible(local: readonly Versioned[], remote: readonly Versioned[]): string | undefined {
  const ranges = RANGES.map(({ kind, first }) => rangeOf(kind, first, local, remote))
  // memberlist is stricter: one stored member without versions would block all later exchanges.
  return firstOutside(remote, ranges, () => true) ?? firstOutside(local, ranges, hasVersions)
}

const RANGES = [
  { kind: 'protocol', first: 0 },
  { kind: 'application', first: 3 },
] as const

interface Range {
  readonly kind: string
  readonly currentIndex: number
  min: number
  max: number
}

/** Returns the range of versions that every alive member supports. Uses plain loops for speed. */
function rangeOf(kind: string, first: number, local: readonly Versioned[], remote: readonly Versioned[]): Range {
  const range = { kind, currentIndex: first + 2, min: 0, max: 255 }
  for (const members of [local, remote]) {
    for (const { state, versions } of members) {
      if (state !== 'alive' || versions.length === 0) continue
      range.min = Math.max(range.min, versions[first] ?? 0)
      range.max = Math.min(range.max, versions[first + 1] ?? 0)
    }
  }
  return range
}

function hasVersions(member: Versioned): boolean {
  return member.versions.length > 0
}

function firstOutside(
  members: readonly Versioned[],
  ranges: readonly Range[],
  shouldCheck: (member: Versioned) => boolean,
): string | undefined {
  for (const member of members) {
    if (!shouldCheck(member)) continue
    for (const { kind, currentIndex, min, max } of ranges) {
      const version = member.versions[currentIndex] ?? 0
      if (version >= min && version <= max) continue
      return `${member.node} uses ${kind} version ${version}, but the other members support ${min} to ${max}`
    }
  }
  return undefined
}
