import type { Claim } from '../experiment.ts'

/** The citation for the median-counter experiments. */
export const KARP_SOURCE =
  'Karp, Schindelhauer, Shenker, Vöcking: Randomized rumor spreading, FOCS 2000, section 3; Doerr, Kostrygin: Randomized rumor spreading revisited, ICALP 2017'
/** The values of ctrMax to test. */
export const COUNTERS: readonly number[] = [1, 2, 3, 4, 5]
/** The mean number of rounds that pilot runs took to inform every node. The key is log2 of the cluster size. */
export const KARP_ROUNDS: Readonly<Record<number, number>> = { 10: 9.2, 12: 10.7, 14: 12.1, 16: 13.6, 18: 15 }
/** Mean rounds with 20% of calls lost. */
export const KARP_LOSSY_ROUNDS: Readonly<Record<number, number>> = { 10: 11.4, 12: 13.5, 14: 15.5, 16: 17.5 }
/** All nodes stop spreading the rumor after `SILENT_WITHIN` × log2 n rounds. */
export const SILENT_WITHIN = 3

/**
 * Returns the claim about the number of transmissions per node at a given `ctrMax`.
 *
 * @param error - Four standard errors of the mean. The claim's tolerance is at least this value.
 */
export function sentClaim(ctrMax: number, error = 0): Claim {
  const tolerance = Math.max(0.3, error)
  const published = 7.65 + 4.53 * (ctrMax - 1)
  const band = { min: published - tolerance, max: published + tolerance }
  const id = `sent-c${ctrMax}`
  return {
    id,
    text: `counter limit ${ctrMax}: transmissions per node`,
    measure: id,
    published,
    provenance: 'pilot',
    band,
  }
}

/** Returns the claim that every run reaches every node. */
export function allClaim(ctrMax: number): Claim {
  const id = `all-c${ctrMax}`
  const text = `counter limit ${ctrMax}: runs of 2^10 nodes that reach every node`
  return { id, text, measure: id, published: 1, provenance: 'pilot', band: { min: 1 } }
}

/**
 * Returns the claim about the number of rounds needed to inform every node.
 *
 * @param tolerance - Four standard errors, plus the rounding error of `published`.
 */
export function roundsClaim(id: string, label: string, published: number, tolerance: number): Claim {
  const band = { min: published - tolerance, max: published + tolerance }
  return {
    id,
    text: `${label}: rounds to inform every node`,
    measure: id,
    published,
    unit: 'rounds',
    provenance: 'pilot',
    band,
  }
}
