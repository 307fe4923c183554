import { randomInt } from 'hearsay-common'
import type { StopKind } from '../options.ts'
import { CycleContacts } from './cycle-contacts.ts'
import { Interest, type StoppingRule } from './interest.ts'
import { medianCounterRule } from './median-counter-rule.ts'

/** A rule that keeps spreading each rumor until the rumor reaches the age limit, as anti-entropy does. */
export const NO_END_RULE: StoppingRule = {
  needsFeedback: false,
  needsStates: false,
  begin: () => new PermanentInterest(),
}

class PermanentInterest extends Interest {
  shouldContinue(): boolean {
    return true
  }
}

/**
 * Creates a stopping rule by name. Returns `undefined` for infect-and-die, which sends each rumor only once.
 *
 * @param k - The parameter of the coin and counter rules. The median-counter rule uses it as ctrMax.
 * @param random - Returns a random uint32.
 */
export function stoppingRule(kind: StopKind, k: number, random: () => number): StoppingRule | undefined {
  switch (kind) {
    case 'blind-coin':
    case 'feedback-coin':
      return coinRule(k, kind === 'blind-coin', random)
    case 'blind-counter':
    case 'feedback-counter':
      return counterRule(k, kind === 'blind-counter')
    case 'median-counter':
      return medianCounterRule(k)
    case 'no-end':
      return NO_END_RULE
    default:
      return undefined
  }
}

/**
 * The counter rule: a node stops spreading a rumor after k cycles. Unless `isBlind` is set, the count restarts whenever
 * the rumor is new to a recipient. Without the restart, the results differ from the published ones. Source: Demers et
 * al., "Epidemic algorithms for replicated database maintenance", PODC 1987, section 1.4.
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

/**
 * The coin rule: after each cycle, a node stops spreading a rumor with probability 1/k. Unless `isBlind` is set, the
 * coin is flipped only if every recipient in that cycle already knew the rumor. Source: Demers et al., "Epidemic
 * algorithms for replicated database maintenance", PODC 1987, section 1.4.
 *
 * @param random - Returns a random uint32.
 */
function coinRule(k: number, isBlind: boolean, random: () => number): StoppingRule {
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
