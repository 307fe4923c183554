import { below } from '../../../../hearsay/src/base/rng.ts'

/** How nodes meet within a cycle of averaging. */
export type Meeting = 'matching' | 'random' | 'sequential'

/** Push-sum in rounds: every node gives half of its sum and its weight to a random other, all at the same moment. */
export class PushSumRounds {
  readonly #random: () => number
  #sums: Float64Array
  #weights: Float64Array
  readonly #mean: number

  constructor(values: Float64Array, random: () => number) {
    this.#random = random
    this.#sums = values
    this.#weights = new Float64Array(values.length).fill(1)
    this.#mean = total(values) / values.length
  }

  /** One round. */
  step(): void {
    const n = this.#sums.length
    const [sums, weights] = [this.#sums.map((sum) => sum / 2), this.#weights.map((weight) => weight / 2)]
    for (let node = 0; node < n; node++) {
      const other = anotherThan(node, n, this.#random)
      sums[other] = (sums[other] as number) + (this.#sums[node] as number) / 2
      weights[other] = (weights[other] as number) + (this.#weights[node] as number) / 2
    }
    this.#sums = sums
    this.#weights = weights
  }

  /** How far off the worst node is, as a share of the true mean. */
  get error(): number {
    let worst = 0
    for (let node = 0; node < this.#sums.length; node++) {
      const estimate = (this.#sums[node] as number) / (this.#weights[node] as number)
      worst = Math.max(worst, Math.abs(estimate / this.#mean - 1))
    }
    return worst
  }

  /** What is left of what was put in: of the sums and of the weights. */
  get kept(): readonly [sums: number, weights: number] {
    const n = this.#sums.length
    return [total(this.#sums) / n / this.#mean, total(this.#weights) / n]
  }
}

/** One cycle of averaging: as many meetings as there are nodes, or each in two matchings; both take the mean of both. */
export function averagingCycle(values: Float64Array, meeting: Meeting, random: () => number): void {
  const n = values.length
  if (meeting === 'matching') {
    for (let half = 0; half < 2; half++) matchAll(values, random)
    return
  }
  for (let node = 0; node < n; node++) {
    const first = meeting === 'random' ? below(random, n) : node
    average(values, first, anotherThan(first, n, random))
  }
}

/** The variance of the values around their mean. */
export function varianceOf(values: Float64Array): number {
  const mean = total(values) / values.length
  return values.reduce((sum, value) => sum + (value - mean) * (value - mean), 0) / values.length
}

/** Everybody meets one other. */
function matchAll(values: Float64Array, random: () => number): void {
  const order = Uint32Array.from(values, (_, i) => i)
  for (let i = order.length - 1; i > 0; i--) {
    const j = below(random, i + 1)
    const held = order[i] as number
    order[i] = order[j] as number
    order[j] = held
  }
  for (let i = 0; i + 1 < order.length; i += 2) average(values, order[i] as number, order[i + 1] as number)
}

function average(values: Float64Array, a: number, b: number): void {
  values[a] = values[b] = ((values[a] as number) + (values[b] as number)) / 2
}

function anotherThan(node: number, n: number, random: () => number): number {
  const drawn = below(random, n - 1)
  return drawn < node ? drawn : drawn + 1
}

function total(values: Float64Array): number {
  return values.reduce((sum, value) => sum + value, 0)
}
