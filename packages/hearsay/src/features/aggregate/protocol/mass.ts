import type { Aggregate, Aggregates, Estimate } from './aggregates.ts'
import type { QuantityShare, Share, Token } from './messages.ts'
import { Quantity } from './quantity.ts'

/**
 * The number of {@link Token}s. Each token gives an independent estimate of the cluster size. The median estimate is
 * used, so the number must be odd. This scheme is not part of the published algorithm.
 */
export const TOKENS = 9
/**
 * The rank of a placeholder token. It is larger than any uint32. The lowest rank wins a merge, so a placeholder loses
 * to every other token.
 */
const NO_RANK = 0x100000000

/**
 * This node's share of an epoch's sums and weights. Nodes pass shares to each other, but the cluster-wide totals stay
 * constant.
 */
export class Mass {
  #weight = 0
  #tokens: readonly Token[] = Array.from({ length: TOKENS }, () => ({ rank: NO_RANK, weight: 0 }))
  readonly #quantities = new Map<string, Quantity>()
  readonly #maxQuantities: number

  constructor(maxQuantities: number) {
    this.#maxQuantities = maxQuantities
  }

  /** This node's part of the cluster's total weight. The total equals the number of contributing nodes. */
  get weight(): number {
    return this.#weight
  }

  /** Whether this node has yet to see any quantity in this epoch. */
  get isEmpty(): boolean {
    return this.#quantities.size === 0
  }

  /** Adds this node's own weight and tokens. Call once per epoch. */
  join(random: () => number): void {
    this.#weight = 1
    this.#tokens = this.#tokens.map(() => ({ rank: random(), weight: 1 }))
  }

  /** Adds this node's value for a quantity. Call once per epoch and quantity. */
  contribute(name: string, value: number): void {
    this.#quantity(name)?.contribute(value)
  }

  /** Removes and returns half of the mass. */
  split(): Share {
    this.#weight /= 2
    this.#tokens = this.#tokens.map(({ rank, weight }) => ({ rank, weight: weight / 2 }))
    return { weight: this.#weight, tokens: this.#tokens, quantities: this.#splitQuantities() }
  }

  /** Returns all of the mass, without removing it. */
  toShare(): Share {
    const quantities = Array.from(this.#quantities.values(), (quantity) => quantity.toShare())
    return { weight: this.#weight, tokens: this.#tokens, quantities }
  }

  /** Adds a share received from a peer. */
  merge({ weight, tokens, quantities }: Share): void {
    this.#weight += weight
    this.#tokens = this.#tokens.map((own, i) => mergeTokens(own, tokens[i] as Token))
    for (const share of quantities) this.#quantity(share.name)?.merge(share)
  }

  /** Estimates the cluster-wide aggregates from this node's sums and weights. */
  result(epoch: number): Aggregates {
    const nodes = this.#count(this.#weight)
    const quantities = new Map<string, Aggregate>()
    for (const [name, quantity] of this.#quantities) {
      const aggregate = quantity.result(nodes, (weight) => this.#count(weight))
      if (aggregate !== undefined) quantities.set(name, aggregate)
    }
    return { epoch, nodes, quantities }
  }

  /** Converts a weight to a node count. Returns the median of the estimates from all tokens. */
  #count(weight: number): Estimate {
    const counts = this.#tokens.map((token) => weight / token.weight).sort((a, b) => a - b)
    const [lower, middle, upper] = [1, 2, 3].map((quarter) => counts[(quarter * (TOKENS - 1)) / 4] as number)
    return { value: middle as number, error: ((upper as number) - (lower as number)) / 2 }
  }

  /**
   * Returns the named quantity, creating it if necessary. If there are then more than `maxQuantities`, drops the
   * quantity whose name sorts last. All nodes therefore keep the same quantities.
   */
  #quantity(name: string): Quantity | undefined {
    if (!this.#quantities.has(name)) this.#quantities.set(name, new Quantity(name))
    if (this.#quantities.size > this.#maxQuantities)
      this.#quantities.delete([...this.#quantities.keys()].reduce((a, b) => (a > b ? a : b)))
    return this.#quantities.get(name)
  }

  #splitQuantities(): QuantityShare[] {
    return Array.from(this.#quantities.values(), (quantity) => quantity.split())
  }
}

/** Merges two tokens. If their ranks differ, the token with the lower rank wins. */
function mergeTokens(a: Token, b: Token): Token {
  if (a.rank === b.rank) return { rank: a.rank, weight: a.weight + b.weight }
  return a.rank < b.rank ? a : b
}
