import { deriveSeed } from 'hearsay-common'
import type { Measurement } from '../experiment.ts'
import { meanOf } from '../measure.ts'
import type { Conditions } from './conditions.ts'
import { quantileOf, rateOf } from './order-statistics.ts'
import type { NodeSettings } from './processes.ts'
import type { TrialRunner } from './trial-pool.ts'
import type { TrialWorkload, TrialResult, TrialSpec } from './trial.ts'

/** The measured performance of some settings, with confidence intervals. */
export interface Performance {
  readonly detectP50Ms: Measurement
  readonly detectP99Ms: Measurement
  /** The detection time for a process crash, where the host's refused connections serve as evidence. */
  readonly killP50Ms: Measurement
  readonly killP99Ms: Measurement
  readonly falseDeathsPerDay: Measurement
  readonly bytesPerSecond: Measurement
  readonly eventP50Ms: Measurement
  readonly eventP99Ms: Measurement
  /** The raw samples, for computing prediction intervals. */
  readonly samples: Samples
}

/** The raw samples of all trials. */
export interface Samples {
  readonly detectMs: readonly number[]
  readonly killMs: readonly number[]
  readonly eventMs: readonly number[]
  /** One value per trial. */
  readonly bytesPerSecond: readonly number[]
}

/** The size of a measurement: the workload of one trial and the number of trials. */
export interface MeasurementSize extends TrialWorkload {
  /** The number of trials, each with its own seed. */
  readonly runs: number
  readonly seed: number
  /** Receives the completed fraction, from 0 to 1. */
  readonly progress: (done: number) => void
}

/**
 * Runs trials with the given settings and conditions, and aggregates their measurements. The result depends only on the
 * seed, not on which threads run the trials or the order in which they finish.
 */
export async function measureSettings(
  settings: NodeSettings,
  conditions: Conditions,
  effort: MeasurementSize,
  runner: TrialRunner,
): Promise<Performance> {
  const { deaths, kills, events, runs, seed, progress } = effort
  const done = new Array<number>(runs).fill(0)
  const trials = done.map((_, i) => {
    const spec: TrialSpec = { settings, conditions, workload: { deaths, kills, events }, seed: deriveSeed(seed, i) }
    return runner(spec, (fraction) => {
      done[i] = fraction
      progress(done.reduce((sum, item) => sum + item, 0) / runs)
    })
  })
  return performanceOf(await Promise.all(trials))
}

function performanceOf(trials: readonly TrialResult[]): Performance {
  const samples: Samples = {
    detectMs: trials.flatMap((trial) => trial.detectMs),
    killMs: trials.flatMap((trial) => trial.killMs),
    eventMs: trials.flatMap((trial) => trial.eventMs),
    bytesPerSecond: trials.map((trial) => trial.bytesPerSecond),
  }
  const total = (select: (trial: TrialResult) => number): number =>
    trials.reduce((sum, trial) => sum + select(trial), 0)
  return {
    detectP50Ms: quantileOf(samples.detectMs, 0.5),
    detectP99Ms: quantileOf(samples.detectMs, 0.99),
    killP50Ms: quantileOf(samples.killMs, 0.5),
    killP99Ms: quantileOf(samples.killMs, 0.99),
    falseDeathsPerDay: rateOf(
      total((trial) => trial.falseDeaths),
      total((trial) => trial.memberDays),
    ),
    bytesPerSecond: meanOf(samples.bytesPerSecond),
    eventP50Ms: quantileOf(samples.eventMs, 0.5),
    eventP99Ms: quantileOf(samples.eventMs, 0.99),
    samples,
  }
}
