import { randomInt } from 'hearsay-common'
import { CycleContacts } from './cycle-contacts.ts'
import { Interest, type StoppingRule } from './interest.ts'

/**
 * The coin rule (Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987, section 1.4). A
 * node loses interest with probability 1/k: after every cycle if blind, or, with feedback, after each cycle in which it
 * sent the rumor only to peers that already knew it.
 *
 * @param random - Returns a random uint32.
 */
export function coinRule(k: number, isBlind: boolean, random: () => number): StoppingRule {
  return { needsFeedback: !isBlind, needsStates: false, begin: () => new CoinInterest(k, isBlind, random) }
}

class CoinInterest extends Interest {
  readonly #k: number
  readonly #isBlind: boolean
  readonly #random: () => number
  readonly #contacts = new CycleContacts()

  constructor(k: number, isBlind: boolean, random: () => number) {
    super()
    this.#k = k
    this.#isBlind = isBlind
    this.#random = random
  }

  override onContact(isNeeded: boolean): void {
    this.#contacts.add(isNeeded)
  }

  shouldContinue(): boolean {
    const shouldFlipCoin = this.#contacts.take() === 'redundant' || this.#isBlind
    return !shouldFlipCoin || randomInt(this.#random, this.#k) !== 0
  }
}
