import { randomFloat } from 'hearsay-common'
import { MedianCounter } from './median-counter.ts'
import type { StopRule } from './options.ts'
import type { StopPolicy } from './population.ts'

/** Creates the policy that implements a stop rule. */
export function createStopPolicy(stop: StopRule, nodes: number, random: () => number): StopPolicy {
  if (stop.kind === 'all-informed') return new NeverStop()
  if (stop.kind === 'median-counter') return new MedianCounter(stop.ctrMax, nodes)
  const isBlind = stop.kind.startsWith('blind')
  if (stop.kind.endsWith('coin')) return new Coin(stop.k, isBlind, nodes, random)
  return new Counter(stop.k, isBlind, nodes)
}

class NeverStop implements StopPolicy {
  sent(): void {}

  activate(): void {}

  staysActive(): boolean {
    return true
  }
}

/** The feedback that each active node got from its contacts in the current round. */
class Round {
  readonly #seen: Uint8Array

  constructor(nodes: number) {
    this.#seen = new Uint8Array(nodes)
  }

  sent(from: number, isNeeded: boolean): void {
    if (isNeeded) this.#seen[from] = NEEDED
    else if (this.#seen[from] === NO_CONTACT) this.#seen[from] = UNNECESSARY
  }

  /** Returns a node's feedback and resets it. */
  take(node: number): number {
    const seen = this.#seen[node] as number
    this.#seen[node] = NO_CONTACT
    return seen
  }
}

const NO_CONTACT = 0
const UNNECESSARY = 1
const NEEDED = 2

/**
 * A stop policy that tosses a coin. The blind variant tosses after every round. The feedback variant tosses only after
 * a round in which no recipient needed the rumor.
 */
class Coin implements StopPolicy {
  readonly #probability: number
  readonly #isBlind: boolean
  readonly #round: Round
  readonly #random: () => number

  constructor(k: number, isBlind: boolean, nodes: number, random: () => number) {
    this.#probability = 1 / k
    this.#isBlind = isBlind
    this.#round = new Round(nodes)
    this.#random = random
  }

  sent(from: number, _to: number, isNeeded: boolean): void {
    this.#round.sent(from, isNeeded)
  }

  activate(): void {}

  staysActive(node: number): boolean {
    const shouldFlipCoin = this.#round.take(node) === UNNECESSARY || this.#isBlind
    return !shouldFlipCoin || randomFloat(this.#random) >= this.#probability
  }
}

/**
 * A stop policy that counts rounds. The blind variant counts every round. The feedback variant counts consecutive
 * rounds in which no recipient needed the rumor.
 */
class Counter implements StopPolicy {
  readonly #k: number
  readonly #isBlind: boolean
  readonly #round: Round
  readonly #counts: Uint8Array

  constructor(k: number, isBlind: boolean, nodes: number) {
    this.#k = k
    this.#isBlind = isBlind
    this.#round = new Round(nodes)
    this.#counts = new Uint8Array(nodes)
  }

  sent(from: number, _to: number, isNeeded: boolean): void {
    this.#round.sent(from, isNeeded)
  }

  activate(): void {}

  staysActive(node: number): boolean {
    const seen = this.#round.take(node)
    const count = this.#counts[node] as number
    if (this.#isBlind || seen === UNNECESSARY) this.#counts[node] = count + 1
    else if (seen === NEEDED) this.#counts[node] = 0
    return (this.#counts[node] as number) < this.#k
  }
}
