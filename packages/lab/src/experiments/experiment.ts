import type { Figure } from './figure.ts'
import type { Measurements } from './measurement.ts'

export type { Measurement, Measurements } from './measurement.ts'

/**
 * The basis of a claim.
 *
 * - `guarantee`: a correctness property that must hold with any parameters and seed.
 * - `source`: a value, bound or ordering that a paper or specification states. Only the tolerance around it is ours.
 * - `formula`: a value derived from a formula.
 * - `pilot`: a regression guard. Its range comes from an earlier run, or is a bound that we chose. Such a bound is a
 *   guard even if a published figure stands beside it.
 * - `memory`: a published figure that was not checked against its source. It never passes or fails.
 * - `unsourced`: a figure that is attributed to a company without a source. It never passes or fails. A run only
 *   shows whether the model reaches the figure.
 */
export type Provenance = 'guarantee' | 'source' | 'formula' | 'pilot' | 'memory' | 'unsourced'

/** The accepted range of a measured value. Both ends are inclusive. */
export interface Band {
  readonly min?: number
  readonly max?: number
}

/** A statement, and the range of measured values that would confirm it. */
export interface Claim {
  /** A kebab-case id that is unique within the experiment. */
  readonly id: string
  readonly text: string
  /** The name of the measurement to check. */
  readonly measure: string
  /** The value that the source reports. Absent if the source gives only a bound or an ordering. */
  readonly published?: number
  readonly unit?: string
  readonly provenance: Provenance
  readonly band: Band
  /** If set, the claim is only informative: it neither passes nor fails. The text gives the reason. */
  readonly informative?: string
}

/** The inputs of an experiment run. All randomness derives from the seed. */
export interface RunContext {
  readonly seed: number
  /**
   * The size of the run, as a fraction of the full experiment. The value is above 0 and at most 1. Claims are expected
   * to pass only at full size. Tests use smaller values to check that the experiment runs.
   */
  readonly scale: number
  readonly signal: AbortSignal
  /** Receives the completed fraction, from 0 to 1. */
  readonly progress: (done: number) => void
}

/** An experiment that reproduces a published result. It holds the published claims and the code that tests them. */
export interface Experiment {
  /** A unique kebab-case id, such as `demers-rumor-tables`. */
  readonly id: string
  readonly title: string
  /** The citation of the published result: authors, title, year and section. */
  readonly source: string
  /** The approximate duration of a run on one core, at full scale. */
  readonly seconds: number
  /** The experiment's parameters, as shown in reports. */
  readonly parameters: Readonly<Record<string, number | string>>
  readonly claims: readonly Claim[]
  /** Set if a lower scale shrinks the network that the claims describe. The claims are then only informative. */
  readonly scalesNetwork?: true
  /** Plots for the report. */
  readonly figures?: readonly Figure[]
  /**
   * Takes the measurements. Should yield to the event loop regularly.
   *
   * @throws The signal's reason if it aborts.
   */
  run(context: RunContext): Promise<Measurements>
}
