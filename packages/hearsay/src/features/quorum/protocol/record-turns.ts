/** Spreads the refreshes of the record over the voters, so that each of them notices if it cannot reach the record. */
import type { QuorumContext } from './context.ts'
import { ROLES } from './messages.ts'

/** The time between two requests of a healthy cluster, in milliseconds. */
export const SLOT_MS = 10_000
/** A turn has one slot to read the record, and one to write it. */
const SLOTS_PER_TURN = 2
/** A timer that fires this much too early still counts for the next slot, in milliseconds. */
const SLACK_MS = 500

/** Returns the time until the next slot begins, in milliseconds. */
export function msToNextSlot(wallMs: number): number {
  return (slotAt(wallMs) + 1) * SLOT_MS - wallMs
}

/** Returns whether this process refreshes the record with a given id in the present slot. One process per machine does. */
export function hasTurn(context: QuorumContext, id: number): boolean {
  const { ledger, owner, peers } = context
  const own = context.self().machine.id
  const users = peers.known.filter(({ status }) => status.record === id && status.role === ROLES.member)
  if (users.some(({ instance, status }) => status.machine.id === own && instance < owner.instance)) return false
  const machines = [...new Set([own, ...users.map(({ status }) => status.machine.id)])].sort((a, b) => a - b)
  const voters = machines.filter((machine) => ledger.mayVote(machine))
  const takers = voters.length > 0 ? voters : machines
  const turn = Math.floor(slotAt(owner.wallClock()) / SLOTS_PER_TURN)
  return takers.at(turn % takers.length) === own
}

function slotAt(wallMs: number): number {
  return Math.floor((wallMs + SLACK_MS) / SLOT_MS)
}
