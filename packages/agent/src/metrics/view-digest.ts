import { createHash } from 'node:crypto'
import type { Member, MemberStatus } from '../../../hearsay/src/node/api.ts'

/** Who is held for failed or left is forgotten at a time of each node's own, so it does not count. */
const THERE: readonly MemberStatus[] = ['alive', 'suspect', 'leaving']

/**
 * A number for what a node believes of the members that are there: two nodes with different numbers disagree, for a moment
 * or for good. It has 53 bits, which is what fits into a metric.
 */
export function viewDigest(members: readonly Member[]): number {
  const hash = createHash('sha256')
  for (const { name, address, incarnation, status } of members)
    if (THERE.includes(status)) hash.update(JSON.stringify([name, address, incarnation]))
  return Number(hash.digest().readBigUInt64BE() >> 11n)
}
