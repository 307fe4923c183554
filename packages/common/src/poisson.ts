import { exp } from './exponential.ts'
import { randomFloat53 } from './rng.ts'

/**
 * Samples a Poisson-distributed value by multiplying uniform values until the product drops below e^-mean (Knuth, "The
 * Art of Computer Programming", volume 2, section 3.4.1). Uses about `mean` uniform values.
 * @param mean - From 0 to 500. Above that, e^-mean is too small for an accurate result.
 */
export function poisson(random: () => number, mean: number): number {
  if (!(mean >= 0 && mean <= 500)) throw new RangeError(`the mean must be from 0 to 500, got ${mean}`)
  const end = exp(-mean)
  let count = 0
  for (let product = randomFloat53(random); product > end; product *= randomFloat53(random)) count++
  return count
}
