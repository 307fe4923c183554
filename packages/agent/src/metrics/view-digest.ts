import { createHash } from 'node:crypto'
import type { Member } from 'hearsay'
import { isRunning } from 'hearsay/admin'

/**
 * Returns a digest of the running members. Nodes with different digests disagree, at least temporarily. It has 53 bits,
 * the most that a metric value holds exactly.
 */
export function viewDigest(members: readonly Member[]): number {
  const hash = createHash('sha256')
  for (const { name, address, incarnation, status } of members)
    if (isRunning(status)) hash.update(JSON.stringify([name, address, incarnation]))
  return Number(hash.digest().readBigUInt64BE() >> 11n)
}
