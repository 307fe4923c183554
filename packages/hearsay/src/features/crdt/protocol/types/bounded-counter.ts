import type { ReplicaContext } from './crdt.ts'
import { Escrow } from './escrow.ts'
import { EscrowLedger } from './escrow-ledger.ts'

/**
 * A counter that never drops below zero, even though replicas decrement it without coordination. The counter's value is
 * divided among the replicas as units. A replica may spend its own units even during a partition. A crashed replica's
 * units cannot be spent until they are reclaimed. A `Stock` reclaims most of them automatically.
 *
 * Source: Balegas et al., "Extending eventually consistent cloud databases for enforcing numeric invariants", SRDS
 * 2015.
 *
 * @example
 * const seats = node.crdt('seats', BoundedCounter).value
 * seats.add(100)
 * if (seats.take(2).granted) console.log('booked')
 */
export class BoundedCounter extends Escrow {
  static readonly kind = 'bounded-counter'
  static readonly State: typeof EscrowLedger = EscrowLedger
  static readonly isCounter = true

  constructor(context: ReplicaContext<EscrowLedger>) {
    super(context, 'BoundedCounter')
  }
}
