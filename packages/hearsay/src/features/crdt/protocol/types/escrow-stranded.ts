import { plus, UNLIMITED } from './escrow-account.ts'
import { isEmpty } from './escrow-departures.ts'
import type { EscrowLedger } from './escrow-ledger.ts'
import { inTransit, inTransitTo } from './escrow-transfers.ts'
import { reserved } from './stock-reserve.ts'
import { Tally } from './stock-votes.ts'

/** Returns the other replicas that seem to have stopped without completing a handover. */
export function stoppedReplicas(ledger: EscrowLedger, self: string): string[] {
  return [...ledger.accounts.keys()].filter(
    (replica) =>
      replica !== self && ledger.isSuspected(replica) && !(ledger.get(replica).isLeaving && isEmpty(ledger, replica)),
  )
}

/**
 * Returns the number of stranded units for each stopped replica. Units are stranded if they cannot be spent because a
 * replica has stopped. See `Escrow.stranded`.
 */
export function strandedUnits(ledger: EscrowLedger, self: string): Map<string, number> {
  const stopped = new Set(stoppedReplicas(ledger, self))
  const units = new Map<string, number>()
  const add = (replica: string, amount: number): void => {
    if (amount > 0) units.set(replica, plus(units.get(replica) ?? 0, amount))
  }
  for (const [replica, { balance, sent }] of stopped.size > 0 ? ledger.accounts : []) {
    if (stopped.has(replica)) {
      add(replica, plus(plus(balance, reserved(ledger, replica)), inTransit(ledger, replica)))
      continue
    }
    for (const to of sent.keys()) if (stopped.has(to)) add(to, inTransitTo(ledger, replica, to))
    const missing = missingWitnesses(ledger, replica, stopped)
    let left = reserved(ledger, replica)
    for (const [i, witness] of missing.entries()) {
      const share = Math.ceil(left / (missing.length - i))
      add(witness, share)
      left -= share
    }
  }
  return units
}

/**
 * Returns how many units a successor can inherit from a stopped replica's reserve. Returns 0 if the remaining witnesses
 * are too few to elect a successor.
 */
export function inheritableUnits(ledger: EscrowLedger, owner: string): number {
  const { reserve } = ledger.get(owner)
  if (reserve === undefined) return 0
  const tally = new Tally(ledger, owner, reserve)
  const voters = reserve.witnesses.filter((witness) => ledger.isActive(witness) && tally.grantOf(witness) < UNLIMITED)
  return tally.inherited === undefined && 2 * voters.length > reserve.witnesses.length ? reserved(ledger, owner) : 0
}

/**
 * Returns the stopped witnesses of `owner`'s reserve. Returns an empty array if enough witnesses remain to grant a
 * withdrawal.
 */
function missingWitnesses(ledger: EscrowLedger, owner: string, stopped: ReadonlySet<string>): string[] {
  const { reserve } = ledger.get(owner)
  if (reserve === undefined) return []
  const tally = new Tally(ledger, owner, reserve)
  const missing = reserve.witnesses.filter((witness) => stopped.has(witness) && tally.grantOf(witness) < UNLIMITED)
  return 2 * missing.length > reserve.witnesses.length ? missing : []
}
