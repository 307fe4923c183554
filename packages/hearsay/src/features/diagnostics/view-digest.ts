import { encodeUtf8, toHex } from 'hearsay-common'
import { crc32 } from '../../codec/index.ts'
import { sha256 } from '../../core/sha256.ts'
import type { Member, MemberStatus } from '../../node/api.ts'
import { fromBase64, toBase64 } from '../../plugin-api/base64.ts'

/** Members are hashed into this many groups. A comparison of two member lists transfers only the groups that differ. */
export const GROUPS = 32
/**
 * The size of one group's digest. With this size, the chance of missing a difference between member lists is about 1 in
 * 10^8.
 */
const DIGEST_BYTES = 4

/**
 * Returns whether a status means that the member is still running. Only running members are compared between nodes,
 * because nodes forget stopped members at different times.
 *
 * @example
 * const running = node.members().filter(({ status }) => isRunning(status))
 */
export function isRunning(status: MemberStatus): boolean {
  return status === 'alive' || status === 'suspect' || status === 'leaving'
}

/** Returns the digest group for a member name. */
export function groupOf(name: string): number {
  return crc32(encodeUtf8(name)) % GROUPS
}

/**
 * Hashes the names, statuses and incarnations of the running members.
 *
 * @returns The concatenated group digests, as base64.
 */
export function viewDigest(members: readonly Member[]): string {
  const groups = Array.from({ length: GROUPS }, (): string[] => [])
  for (const { name, status, incarnation } of members) {
    if (isRunning(status)) groups[groupOf(name)]?.push(JSON.stringify([name, status, incarnation]))
  }
  const digests = groups.map((lines) => sha256(encodeUtf8(lines.toSorted().join('\n'))).subarray(0, DIGEST_BYTES))
  return toBase64(Uint8Array.from(digests.flatMap((digest) => [...digest])))
}

/**
 * Compares the digests group by group, and returns the groups that differ.
 *
 * @example
 * differingGroups(['AAAAAA==', 'AAAAAQ==']) // [0]
 */
export function differingGroups(digests: readonly string[]): number[] {
  const parts = digests.map((digest) => fromBase64(digest) ?? new Uint8Array(0))
  const partOf = (digest: Uint8Array, group: number): string =>
    toHex(digest.subarray(group * DIGEST_BYTES, (group + 1) * DIGEST_BYTES))
  const groups = Array.from({ length: GROUPS }, (_, group) => group)
  return groups.filter((group) => new Set(parts.map((digest) => partOf(digest, group))).size > 1)
}
