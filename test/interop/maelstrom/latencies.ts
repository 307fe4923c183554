import { ln, randomFloat, type Rng } from 'hearsay-common'

/** Returns a sampler of latencies that matches Maelstrom's `--latency-dist exponential`. */
export function exponential(meanMs: number, random: Rng): () => number {
  return () => -meanMs * ln(1 - randomFloat(() => random.next()))
}
