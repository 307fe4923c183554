import { ln } from './logarithm.ts'
import { randomFloat } from './rng.ts'

/**
 * Samples a standard normal value from a uint32 source, using Marsaglia's polar method (1964). It consumes a variable
 * number of random values, so give it its own stream if other consumers must not be affected.
 */
export function normal(random: () => number): number {
  for (;;) {
    const x = 2 * randomFloat(random) - 1
    const y = 2 * randomFloat(random) - 1
    const square = x * x + y * y
    if (square > 0 && square < 1) return x * Math.sqrt((-2 * ln(square)) / square)
  }
}
