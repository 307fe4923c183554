import type { ReplicaContext } from './crdt.ts'
import { validateReplicaId } from './names.ts'
import { Escrow } from './escrow.ts'
import { CounterTable } from './counter-table.ts'

/**
 * A counter that never drops below zero, although replicas decrement it without coordination. Each replica may spend
 * the rights that it holds, even while partitioned. The rights of a crashed replica are lost; use `Stock` to recover
 * most of them.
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
  static readonly State: typeof CounterTable = CounterTable

  constructor(context: ReplicaContext<CounterTable>) {
    super(context, 'BoundedCounter')
  }

  /**
   * Transfers the remaining rights of a permanently failed replica to `successor`.
   *
   * This is safe only if this replica has received every update of the failed one, and all callers name the same successor,
   * so that they all produce the same delta.
   */
  inherit(gone: string, successor: string): void {
    for (const replica of [gone, successor]) validateReplicaId('BoundedCounter', replica)
    const { rights } = this.balances.get(gone) ?? { rights: 0 }
    if (rights > 0 && successor !== gone) this.count(gone, successor, rights)
  }
}
