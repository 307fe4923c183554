import type { CheckSize } from '../../verify/check.ts'
import type { MixedCluster } from '../mixed-cluster.ts'

/** The context passed to each step of the scenario. */
export interface Stage {
  readonly cluster: MixedCluster
  readonly size: CheckSize
  readonly signal: AbortSignal
  /** Records a measurement, prefixed with the mode. */
  readonly figure: (name: string, value: number | string, unit?: string) => void
  /** Asserts a condition. The message is prefixed with the mode. */
  readonly expect: (condition: boolean, message: string) => void
}

/** One step of the scenario. All six members are alive before and after it. */
export interface Step {
  readonly name: string
  /** The log messages that are expected during the step, with reasons. Any other warning or error fails it. */
  readonly tolerated?: readonly { readonly pattern: RegExp; readonly why: string }[]
  run(stage: Stage): Promise<void>
}
