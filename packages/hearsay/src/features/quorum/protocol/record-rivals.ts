/** Judges from the record whether another group serves, or has the better right to. See README.md. */
import { isSameMachine } from '../../../core/machine.ts'
import type { Attendance } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import { isDiskless, PRESENCES } from './machine-records.ts'
import type { LedgerState } from './messages.ts'
import type { Voter } from './roster.ts'

/**
 * Returns whether the machines outside this group that have a lease are more than those inside, or as many and with the
 * oldest voter. If both sides of a broken link kept their leases through the record, each would wait for the other forever.
 */
export function isOutweighed(context: QuorumContext, { present }: Attendance): boolean {
  const { ledger } = context
  const active = ledger.holders.activeMachines.add(context.self().machine.id)
  const outside = active.difference(present)
  const lead = outside.size - (active.size - outside.size)
  const oldest = ledger.roster.voters.find(({ id }) => active.has(id))
  return lead > 0 || (lead === 0 && oldest !== undefined && outside.has(oldest.id))
}

/** Returns the voters of a ledger that may be running outside this group. */
export function absentVotersOf({ roster }: LedgerState, attendance: Attendance): Voter[] {
  const machines = attendance.processes.map(({ machine }) => machine)
  const isHere = (voter: Voter): boolean =>
    machines.some((one) => one.id === voter.id || one.name === voter.name || isSameMachine(one, voter))
  return roster.voters.filter((voter) => !voter.isWitness && !isHere(voter) && !attendance.hasExited(voter))
}

/** Returns whether all machines of a ledger end with their processes or containers. */
export function hasNoDisks({ roster, machines }: LedgerState): boolean {
  const remaining = machines.filter(({ presence, witness }) => presence !== PRESENCES.gone && witness === '')
  return [...remaining, ...roster.voters.filter(({ isWitness }) => !isWitness)].every(isDiskless)
}

/** Returns whether this group can replace all machines of a ledger: they have no disks, and it has as many. */
export function replacesAll(state: LedgerState, { serving }: Attendance): boolean {
  const active = state.machines.filter(({ presence, witness }) => presence === PRESENCES.active && witness === '')
  const voters = state.roster.voters.filter(({ isWitness }) => !isWitness)
  return hasNoDisks(state) && serving.size >= Math.max(active.length, voters.length)
}
