import { CycleContacts } from './cycle-contacts.ts'
import { Interest, type StoppingRule } from './interest.ts'

/**
 * The counter rule (Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987, section 1.4).
 * A node loses interest after k cycles. With feedback, only cycles in which it sent the rumor only to peers that
 * already knew it count, and a useful contact resets the count. The paper's tables cannot be reproduced without that
 * reset.
 */
export function counterRule(k: number, isBlind: boolean): StoppingRule {
  return { needsFeedback: !isBlind, needsStates: false, begin: () => new CounterInterest(k, isBlind) }
}

class CounterInterest extends Interest {
  readonly #k: number
  readonly #isBlind: boolean
  readonly #contacts = new CycleContacts()
  #count = 0

  constructor(k: number, isBlind: boolean) {
    super()
    this.#k = k
    this.#isBlind = isBlind
  }

  override onContact(isNeeded: boolean): void {
    this.#contacts.add(isNeeded)
  }

  shouldContinue(): boolean {
    const seen = this.#contacts.take()
    if (this.#isBlind || seen === 'redundant') this.#count++
    else if (seen === 'needed') this.#count = 0
    return this.#count < this.#k
  }
}
