import { isDiskless } from './protocol/machine-records.ts'
import { ROLES } from './protocol/messages.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { foundedAtOf, type Machine } from './protocol/roster.ts'

/** A cluster that is older than this may have keys that matter, so only an operator gives it up. In milliseconds. */
const MAX_AGE_MS = 3_600_000

/**
 * Recognizes a false start: a machine with a new disk has founded a cluster before it could find the existing one. That is
 * assumed only if the other cluster has served, and was larger even then, because a leftover volume has an older cluster too.
 * @returns The name of a member of the cluster that the machine should have joined.
 */
export function findMissedMember(
  { rival, peers, ledger }: QuorumLayer,
  own: Machine,
  wallMs: number,
): string | undefined {
  if (rival === undefined || !peers.isForeign(rival.status)) return undefined
  const hasStoredMaps = !isDiskless(own) && ledger.views.size > 0
  const foundedAt = foundedAtOf(ledger.roster)
  const isYoung = wallMs - foundedAt < MAX_AGE_MS
  const theirs = peers.heard
    .map(({ status }) => status)
    .filter(({ cluster, role }) => cluster === rival.status.cluster && role >= ROLES.witness)
  const ownSize = Math.max(ledger.roster.voters.length, ledger.machines.remaining.length)
  const earlier = theirs.filter(({ machine }) => machine.createdAt < foundedAt)
  const isLarger = new Set(earlier.map(({ machine }) => machine.id)).size > ownSize
  const serving = theirs.find(({ role, hasHadLease }) => role === ROLES.member && hasHadLease)
  return hasStoredMaps && isYoung && isLarger ? serving?.machine.name : undefined
}
