import { encodeUtf8 } from '../../base/utf8.ts'
import { crc32 } from '../../codec/index.ts'
import type { Member, MemberStatus } from '../api.ts'
import { sha256 } from '../payloads/chunk-hashes.ts'

/** Into so many groups members are divided by their names, so that only those need be told that differ. */
export const GROUPS = 32
/** Of each group's digest; two of all the groups of a cluster are equal by chance once in some 10^8 comparisons. */
const DIGEST_BYTES = 4

/** Whether a member is one that takes part. Who is gone is forgotten sooner here and later there, and new members never knew it. */
export function isThere(status: MemberStatus): boolean {
  return status === 'alive' || status === 'suspect' || status === 'leaving'
}

/** The group of a member. */
export function groupOf(name: string): number {
  return crc32(encodeUtf8(name)) % GROUPS
}

/**
 * What a node believes of the members that are there, as short as it can be compared: their names, statuses and incarnations.
 * @returns a digest for each group, as base64
 */
export function viewDigest(members: readonly Member[]): string {
  const groups = Array.from({ length: GROUPS }, (): string[] => [])
  for (const { name, status, incarnation } of members) {
    if (isThere(status)) groups[groupOf(name)]?.push(JSON.stringify([name, status, incarnation]))
  }
  const digests = groups.map((lines) => sha256(encodeUtf8(lines.toSorted().join('\n'))).subarray(0, DIGEST_BYTES))
  return Buffer.concat(digests).toString('base64')
}

/** The groups in which some of the digests differ. */
export function differingGroups(digests: readonly string[]): number[] {
  const parts = digests.map((digest) => Buffer.from(digest, 'base64'))
  const partOf = (digest: Buffer, group: number): string =>
    digest.toString('hex', group * DIGEST_BYTES, (group + 1) * DIGEST_BYTES)
  const groups = Array.from({ length: GROUPS }, (_, group) => group)
  return groups.filter((group) => new Set(parts.map((digest) => partOf(digest, group))).size > 1)
}
