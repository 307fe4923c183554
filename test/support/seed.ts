/** The outcome of one seeded simulation run. */
export interface RunOutcome {
  readonly nodes: number
  readonly faults: number
  readonly traceHash: string
  /** A description of the failure, or undefined if the run passed. */
  readonly failure: string | undefined
}

/** Returns the seed to replay from `HEARSAY_SEED`, if set. Throws if it is not a valid seed. */
export function replayedSeed(): number | undefined {
  const text = process.env['HEARSAY_SEED']
  if (text === undefined) return undefined
  if (!/^\d{1,15}$/.test(text)) throw new Error(`HEARSAY_SEED is "${text}", but must be a non-negative integer`)
  return Number(text)
}
