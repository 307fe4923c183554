import { ln } from '../../../packages/hearsay/src/base/logarithm.ts'
import { type Rng, randomFloat } from '../../../packages/hearsay/src/base/rng.ts'

/** Returns a sampler of latencies that matches Maelstrom's `--latency-dist exponential`. */
export function exponential(meanMs: number, random: Rng): () => number {
  return () => -meanMs * ln(1 - randomFloat(() => random.next()))
}
