import type { Aggregate, Aggregates, Estimate } from './aggregates.ts'
import type { QuantityShare, Share, Token } from './messages.ts'
import { Quantity } from './quantity.ts'

/**
 * How many nodes are counted by at once. An early death takes much of one token along, and with it one count; the middle
 * one of nine stays right. Our choice; odd, so that there is a middle.
 */
export const TOKENS = 9
/** No node has such a rank. */
const NOBODY = 0x100000000

/** What this node holds of what all have put into an epoch. Giving and taking leave the sum over all nodes as it is. */
export class Mass {
  #weight = 0
  #tokens: readonly Token[] = Array.from({ length: TOKENS }, () => ({ rank: NOBODY, weight: 0 }))
  readonly #quantities = new Map<string, Quantity>()
  readonly #maxQuantities: number

  constructor(maxQuantities: number) {
    this.#maxQuantities = maxQuantities
  }

  /** Of all nodes that have put something in, as far as it is here. */
  get weight(): number {
    return this.#weight
  }

  /** Whether nothing of any quantity has come here. */
  get isEmpty(): boolean {
    return this.#quantities.size === 0
  }

  /** Puts in the node itself, once. */
  join(random: () => number): void {
    this.#weight = 1
    this.#tokens = this.#tokens.map(() => ({ rank: random(), weight: 1 }))
  }

  /** Puts in the node's value of a quantity, once. */
  contribute(name: string, value: number): void {
    this.#quantity(name)?.contribute(value)
  }

  /** Gives half away. */
  give(): Share {
    this.#weight /= 2
    this.#tokens = this.#tokens.map(({ rank, weight }) => ({ rank, weight: weight / 2 }))
    return { weight: this.#weight, tokens: this.#tokens, quantities: this.#giveQuantities() }
  }

  /** Takes what was given. */
  take({ weight, tokens, quantities }: Share): void {
    this.#weight += weight
    this.#tokens = this.#tokens.map((own, i) => joined(own, tokens[i] as Token))
    for (const share of quantities) this.#quantity(share.name)?.take(share)
  }

  /** What it says of the whole cluster. */
  result(epoch: number): Aggregates {
    const nodes = this.#count(this.#weight)
    const quantities = new Map<string, Aggregate>()
    for (const [name, quantity] of this.#quantities) {
      const aggregate = quantity.result(nodes, (weight) => this.#count(weight))
      if (aggregate !== undefined) quantities.set(name, aggregate)
    }
    return { epoch, nodes, quantities }
  }

  /** One token stands for one node: the middle of the counts, and how far their middle half reaches. */
  #count(weight: number): Estimate {
    const counts = this.#tokens.map((token) => weight / token.weight).sort((a, b) => a - b)
    const [lower, middle, upper] = [1, 2, 3].map((quarter) => counts[(quarter * (TOKENS - 1)) / 4] as number)
    return { value: middle as number, error: ((upper as number) - (lower as number)) / 2 }
  }

  #quantity(name: string): Quantity | undefined {
    const known = this.#quantities.get(name)
    if (known !== undefined || this.#quantities.size >= this.#maxQuantities) return known
    const quantity = new Quantity(name)
    this.#quantities.set(name, quantity)
    return quantity
  }

  #giveQuantities(): QuantityShare[] {
    return Array.from(this.#quantities.values(), (quantity) => quantity.give())
  }
}

/**
 * Every node begins with a token. The lowest rank wins, wherever two meet; who has not heard of it has 0 of it, so that it
 * spreads as if it had been the only one from the beginning.
 */
function joined(a: Token, b: Token): Token {
  if (a.rank === b.rank) return { rank: a.rank, weight: a.weight + b.weight }
  return a.rank < b.rank ? a : b
}
