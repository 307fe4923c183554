import type { Claim, Measurement } from '../experiments/experiment.ts'
import type { Figure } from '../experiments/figure.ts'
import type { DataFolder } from './data-folder.ts'
import type { NetworkModel, StudyNetwork } from './network.ts'
import type { Random } from './random.ts'

export type { Claim, Measurement } from '../experiments/experiment.ts'
export type { Figure } from '../experiments/figure.ts'
export { maxOf, meanOf, minOf, proportionOf, quantile } from '../experiments/measure.ts'
export type { DataFolder } from './data-folder.ts'
export type { StudyNetwork } from './network.ts'
export type { Random } from './random.ts'

/** A numeric parameter of a study. Boolean parameters use 0 and 1. */
export interface StudyParameter {
  readonly default: number
  readonly min: number
  readonly max: number
  /** Whether the value must be an integer. */
  readonly integer?: boolean
  /** A one-line description, with the unit. */
  readonly description: string
}

/** The values of a study's parameters. Every study has `nodes`. */
export type StudyParameters<P extends string = string> = Readonly<Record<P | 'nodes', number>>

/** The inputs of one run of a study. */
export interface StudyContext<P extends string = string> {
  readonly parameters: StudyParameters<P>
  readonly seed: number
  /** Whether the nodes use loopback sockets and real time. */
  readonly isReal: boolean
  readonly data: DataFolder
  readonly signal: AbortSignal
  /** Returns a generator that depends only on the seed and `purpose`, so that variants can share one workload. */
  random(this: void, purpose: string): Random
  /** Reports the completed fraction, from 0 to 1, and the current step. */
  progress(this: void, done: number, step: string): void
  /** Yields to the event loop, so that a long computation can be cancelled. @throws The signal's reason */
  checkpoint(this: void): Promise<void>
  /**
   * Runs a scenario on a new network, and then closes the network's nodes. The clock advances while the scenario waits,
   * so a plain `await` works in both virtual and real time.
   *
   * @param model - Latency, loss and bandwidth of the virtual network. Loopback sockets ignore them.
   */
  withNetwork<T>(this: void, model: NetworkModel, scenario: (net: StudyNetwork) => Promise<T>): Promise<T>
}

/**
 * A statement that a study checks. With non-default parameters, only guarantees must pass. Other claims are just
 * reported.
 */
export interface StudyClaim extends Claim {
  /** The kind of run that this measurement needs: a simulation, or a run on real data. Unset if any run will do. */
  readonly needs?: 'simulation' | 'real data'
}

/** The result of one run of a study. */
export interface StudyResult {
  /** The answer to the study's question, in paragraphs built from the measurements. The first answers it directly. */
  readonly summary: readonly string[]
  /**
   * The measurements, by name. Names use kebab-case and end with the unit, as in `detection-p99-s`. All values must be
   * finite.
   */
  readonly measurements: Readonly<Record<string, number | Measurement>>
  /** The study's figures. The first one is plotted in the study's README. */
  readonly figures: readonly Figure[]
}

/**
 * A case study. It models a production system on hearsay, and answers one question about that system by measurement.
 */
export interface Study<P extends string = string> {
  /** The study's name, which is also the name of its folder. */
  readonly name: string
  /** Other names that select the study, such as the company whose system it models. They use kebab-case. */
  readonly aliases?: readonly string[]
  readonly title: string
  readonly question: string
  /** The approximate duration of a run on one core, with the default parameters. */
  readonly seconds: number
  readonly parameters: Readonly<Record<P | 'nodes', StudyParameter>>
  /**
   * The parameters that differ from the defaults, for each size: `small` for the test suite, `real` for loopback
   * sockets, and `full` for the largest scale.
   */
  readonly sizes: Readonly<Record<'small' | 'real' | 'full', Partial<StudyParameters<NoInfer<P>>>>>
  readonly claims: readonly StudyClaim[]
  /** Estimates the peak heap size of a run. The estimate must not decrease when `nodes` grows. */
  memoryBytes(parameters: StudyParameters<P>): number
  run(context: StudyContext<P>): Promise<StudyResult>
}
