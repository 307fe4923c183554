import type { Cell } from './crdt.ts'
import { Escrow } from './escrow.ts'
import { Tally } from './tally.ts'

/**
 * A counter that never falls below 0, though replicas take from it without asking one another (Balegas et al., "Extending
 * eventually consistent cloud databases for enforcing numeric invariants", SRDS 2015). Each may take off all that it has
 * rights for, even while it is cut off. What a replica has left when it crashes is lost to the others: `Stock` saves it.
 */
export class BoundedCounter extends Escrow {
  static readonly kind = 'bounded-counter'
  static readonly State: typeof Tally = Tally

  constructor(cell: Cell<Tally>) {
    super(cell, 'BoundedCounter')
  }

  /**
   * Hands to an heir what a replica that is gone for good had left. Sound only if everything that it ever did is known
   * here (`Departures.settled` tells), and all who do this name the same heir: then they all make one and the same change.
   */
  inherit(gone: string, heir: string): void {
    const { rights } = this.balances.get(gone) ?? { rights: 0 }
    if (rights > 0 && heir !== gone) this.count(gone, heir, rights)
  }
}
