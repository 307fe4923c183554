import { exp, randomFloat53 } from 'hearsay-common'
import { binomial } from './binomial.ts'

/**
 * Samples exactly how many distinct bins are hit when `balls` balls are thrown uniformly into `bins` bins.
 *
 * Each step gives every empty bin a Poisson number of balls, which is equivalent to throwing their total uniformly. The
 * step aims for slightly fewer balls than remain, and is redrawn if it uses too many. Steps repeat until few balls
 * remain, and those are thrown one by one.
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

/** Up to this many balls are thrown individually. */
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

/** Returns a mean for a Poisson distribution, low enough that samples rarely exceed `balls`. */
export function safePoissonMean(balls: number): number {
  return Math.max(0.5 * balls, balls - 4 * Math.sqrt(balls))
}

/** Bins that each hold a Poisson number of balls. */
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

  /** Samples the total number of balls in `hit` bins that are known to be non-empty. */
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

/** Returns P(X ≥ j) for j = 0, 1, … until it is negligible. Sums from the smallest term to preserve precision. */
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
