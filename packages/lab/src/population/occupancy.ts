import { exp, randomFloat53 } from 'hearsay-common'
import { binomial } from './binomial.ts'

/**
 * Simulates throwing `balls` balls uniformly into `bins` bins, and returns the number of bins that are hit. The result
 * follows the exact distribution.
 *
 * Each step gives every empty bin a Poisson-distributed number of balls. This is equivalent to throwing the same total
 * number uniformly. A step aims to use almost all remaining balls. If it uses too many, it is sampled again. The last
 * few balls are thrown one by one.
 *
 * @param random - Returns a uniformly random unsigned 32-bit integer.
 * @example
 * const random = () => Math.floor(Math.random() * 2 ** 32)
 * distinctHits(random, 1e9, 1e9) // about 6.32e8
 */
export function distinctHits(random: () => number, balls: number, bins: number): number {
  let hit = 0
  let left = balls
  while (left > FEW && hit < bins) {
    const [fresh, thrown] = poissonHits(random, left, bins - hit)
    left -= thrown
    hit += fresh
    left = binomial(random, left, (bins - hit) / (bins - hit + fresh))
  }
  return hit + oneByOne(random, left, bins - hit)
}

/** If there are at most this many balls, each ball is thrown individually. */
const FEW = 24
/**
 * The maximum mean number of balls per bin in one step. A mean of 100 already fills every bin, and a much higher mean
 * would make e^-mean underflow.
 */
const MAX_LOAD = 100

function oneByOne(random: () => number, balls: number, bins: number): number {
  let hit = 0
  for (let i = 0; i < balls && hit < bins; i++) if (randomFloat53(random) * bins >= hit) hit++
  return hit
}

function poissonHits(random: () => number, balls: number, bins: number): [hit: number, thrown: number] {
  const load = new PoissonLoad(Math.min(MAX_LOAD, safePoissonMean(balls) / bins))
  for (;;) {
    const hit = binomial(random, bins, load.hitProbability)
    const thrown = load.ballsIn(random, hit)
    if (thrown <= balls) return [hit, thrown]
  }
}

/** Returns a mean for a Poisson distribution, chosen so that samples rarely exceed `balls`. */
export function safePoissonMean(balls: number): number {
  return Math.max(0.5 * balls, balls - 4 * Math.sqrt(balls))
}

/** The balls-into-bins model, with a Poisson-distributed number of balls in each bin. */
export class PoissonLoad {
  /** The probability that a bin holds at least one ball. */
  readonly hitProbability: number
  /** Entry j is the probability that a bin holds at least j + 2 balls, given that it holds at least j + 1. */
  readonly #more: number[] = []

  constructor(mean: number) {
    const tails = poissonTails(mean)
    this.hitProbability = tails[1] as number
    for (let j = 1; j + 1 < tails.length; j++) this.#more.push((tails[j + 1] as number) / (tails[j] as number))
  }

  /** Samples the total number of balls in the occupied bins. `hit` is the number of occupied bins. */
  ballsIn(random: () => number, hit: number): number {
    let balls = hit
    let atLeast = hit
    for (const probability of this.#more) {
      atLeast = binomial(random, atLeast, probability)
      balls += atLeast
      if (atLeast === 0) break
    }
    return balls
  }
}

/**
 * Returns P(X ≥ j) for j = 0, 1, … until the probability is negligible. The smallest terms are added first, to preserve
 * precision.
 */
function poissonTails(mean: number): number[] {
  const probabilities = [exp(-mean)]
  for (let j = 1; j <= mean || (probabilities[j - 1] as number) > NEGLIGIBLE; j++) {
    probabilities.push(((probabilities[j - 1] as number) * mean) / j)
  }
  for (let j = probabilities.length - 2; j >= 0; j--)
    probabilities[j] = (probabilities[j] as number) + (probabilities[j + 1] as number)
  return probabilities
}

/** Probabilities below this are ignored. */
const NEGLIGIBLE = 1e-30
