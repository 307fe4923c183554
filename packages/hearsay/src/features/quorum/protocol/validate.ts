import { PRESENCES } from './machine-records.ts'
import type { LedgerState, QuorumMessage } from './messages.ts'
import { CLUSTER_ID, type Roster } from './roster.ts'

/** Above every number that a forced change can choose, whatever its clock says: 2^52 + 2^34. */
const BASE_LIMIT = 0x10_0004_0000_0000

/**
 * Returns whether a process can have sent a message. Ledgers merge by keeping the lowest cluster and the highest numbers,
 * so one faulty message would otherwise stay in all of them for good. The limit on the numbers rises by one per
 * microsecond, so that even the highest can be superseded.
 */
export function isPlausible({ status, state }: QuorumMessage, wallMs: number): boolean {
  if (status === undefined) return state === undefined
  const { cluster } = status
  if (cluster !== 0 && cluster < CLUSTER_ID.second) return false
  return state === undefined || (state.roster.id === cluster && isPlausibleLedger(state, wallMs))
}

/** Returns whether a process can have had a ledger. */
export function isPlausibleLedger(state: LedgerState, wallMs: number): boolean {
  const cluster = state.roster.id
  const limit = BASE_LIMIT + 1000 * Math.max(0, wallMs)
  const isSound = ({ id, number, floor, forcedFrom, lostBelow, takeover }: Roster): boolean =>
    (id === 0 ? number === 0 : id >= CLUSTER_ID.second) &&
    Math.max(number, floor) <= limit &&
    Math.max(forcedFrom, lostBelow, takeover?.below ?? 0) <= floor
  const { roster, promised, accepted, views, machines } = state
  const isSuccessor = (next: Roster): boolean => isSound(next) && (cluster === 0 || next.id === cluster)
  return (
    isSound(roster) &&
    promised.number <= limit &&
    (accepted === undefined || (accepted.ballot.number <= promised.number && isSuccessor(accepted.roster))) &&
    machines.every(({ version, presence }) => version <= limit && presence <= PRESENCES.gone) &&
    views.every((view) => view.accepted.number <= view.promised.number && view.promised.number <= limit)
  )
}
