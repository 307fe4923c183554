/** Recognizes the processes that run on copies of a data directory. See README.md. */
import type { Description, LedgerState } from './messages.ts'
import type { Kinship, KnownPeer } from './peers.ts'
import type { Takeover } from './roster.ts'

/**
 * Updates the kinship of some peers.
 * @param takeover - The one in this process's roster.
 * @returns The peer that shows this process's directory to be a copy: its original, or a worker that has met that.
 */
export function reviewKinship(
  self: Description,
  takeover: Takeover | undefined,
  peers: readonly KnownPeer[],
): KnownPeer | undefined {
  const all = [self, ...peers.map(({ status }) => status)]
  const byMachine = Map.groupBy(all, ({ machine }) => machine.id)
  // The verdict of one worker holds for its whole directory, and outlasts the original.
  const isKnownCopy = (one: Description): boolean => siblingsOf(one, byMachine).some((sibling) => sibling.isCopy)
  const heardAs = (one: Description): number => all.indexOf(siblingsOf(one, byMachine)[0] ?? one)
  const isCopyOf = (one: Description, other: Description): boolean => {
    if (!areTwins(one, other) || isKnownCopy(other)) return false
    // A new worker is no copy beside the older workers of its own directory.
    const isNewer = heardAs(one) > heardAs(other)
    return isKnownCopy(one) || yieldsTo(seniorOf(one, byMachine), seniorOf(other, byMachine), isNewer)
  }
  const isCopy = (one: Description): boolean =>
    byMachine.get(one.machine.id)?.some((other) => isCopyOf(one, other)) === true
  const isForked = ({ status, takeover: theirs, kinship }: KnownPeer): boolean => {
    if (status.branch === self.branch || status.cluster === 0 || self.cluster === 0) return false
    const later = status.branch > self.branch ? theirs : takeover
    const earlier = Math.min(status.branch, self.branch)
    // The verdict outlasts the original, whose restart must not hand its group over to the copy.
    return kinship === 'forked' || all.some((one) => one.branch === earlier && isImpersonatedIn(later, one))
  }
  const kinshipOf = (peer: KnownPeer): Kinship => {
    // To a third machine, a process that has only just restarted looks the same, until its predecessor's verdict.
    const isCertain = peer.status.isOpen || isCopyOf(peer.status, self)
    if (peer.status.isCopy || (isCertain && isCopy(peer.status))) return 'copy'
    return isForked(peer) ? 'forked' : 'together'
  }
  for (const peer of peers) peer.kinship = kinshipOf(peer)
  const siblings = siblingsOf(self, byMachine)
  const original = peers.find(({ status }) => isCopyOf(self, status))
  return original ?? peers.find(({ status }) => status.isCopy && siblings.includes(status))
}

/**
 * Returns a peer's ledger without the exits of its live twins. A copy of a directory has none of the original's locks,
 * so it takes the original's processes for ended ones.
 */
export function withoutTwinExits(state: LedgerState, sender: Description, peers: readonly KnownPeer[]): LedgerState {
  const twins = new Set(peers.filter(({ status }) => areTwins(sender, status)).map(({ instance }) => instance))
  if (twins.size === 0) return state
  return { ...state, holders: state.holders.filter(({ instance, hasExited }) => !hasExited || !twins.has(instance)) }
}

/** Returns whether two processes have one machine id, but do not share a directory's locks. */
export function areTwins(a: Description, b: Description): boolean {
  return a.machine.id === b.machine.id && a.group !== b.group && a.group !== '' && b.group !== ''
}

/** Returns the live processes of a process's directory, including that process. */
function siblingsOf(one: Description, byMachine: ReadonlyMap<number, readonly Description[]>): Description[] {
  return byMachine.get(one.machine.id)?.filter(({ group }) => group === one.group) ?? []
}

/** Returns the process of a group that has the best claim to its identity. */
function seniorOf(one: Description, byMachine: ReadonlyMap<number, readonly Description[]>): Description {
  return siblingsOf(one, byMachine).reduce((best, next) => (compareClaims(next, best) < 0 ? next : best), one)
}

/**
 * Of two groups with one identity, the one with the worse claim is the copy. Two branches that serve are a fork instead.
 * @param isNewer - Whether this process has heard of the first group later. That decides until both have told their counts.
 */
function yieldsTo(one: Description, other: Description, isNewer: boolean): boolean {
  const isFork = one.branch !== other.branch && one.isOpen
  const isUndecided = one.isOpen === other.isOpen && (one.usedSeconds === undefined || other.usedSeconds === undefined)
  return !isFork && (isUndecided ? isNewer : compareClaims(one, other) > 0)
}

/** A process that uses its maps comes first, and then the one whose directory has been in use for longer. */
function compareClaims(a: Description, b: Description): number {
  const byGroup = Number(a.group > b.group) - Number(a.group < b.group)
  const byUse = Number(b.isOpen) - Number(a.isOpen)
  return byUse || (b.usedSeconds ?? -1) - (a.usedSeconds ?? -1) || byGroup
}

/** Returns whether another directory has taken part in a takeover under the identity of a process that has served. */
function isImpersonatedIn(takeover: Takeover | undefined, { machine, group, hasHadLease }: Description): boolean {
  if (takeover === undefined || !hasHadLease || group === '') return false
  return takeover.survivors.includes(machine.id) && !takeover.groups.includes(group)
}
