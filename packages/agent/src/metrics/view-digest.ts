import { createHash } from 'node:crypto'
import type { Member, MemberStatus } from 'hearsay'

/** Failed and departed members are excluded, because each node reaps them at a different time. */
const LIVE_STATUSES: readonly MemberStatus[] = ['alive', 'suspect', 'leaving']

/**
 * Returns a digest of the live members. Nodes with different digests disagree, at least temporarily. It has 53 bits,
 * the most that a metric value holds exactly.
 */
export function viewDigest(members: readonly Member[]): number {
  const hash = createHash('sha256')
  for (const { name, address, incarnation, status } of members)
    if (LIVE_STATUSES.includes(status)) hash.update(JSON.stringify([name, address, incarnation]))
  return Number(hash.digest().readBigUInt64BE() >> 11n)
}
