import { constants, setPriority } from 'node:os'
import { ExperimentPool } from '../../../packages/lab/src/experiments/experiment-pool.ts'
import {
  type ExperimentResult,
  experiments,
  type RunProgress,
  runExperiments,
} from '../../../packages/lab/src/experiments/index.ts'
import { formatBand, formatQuantity } from '../../../packages/lab/src/experiments/format-number.ts'
import type { Check, Report } from '../check.ts'

/** One seed takes about 40 CPU minutes. `HEARSAY_SEEDS` runs more. */
const SEEDS = Array.from({ length: Number(process.env['HEARSAY_SEEDS'] ?? 1) }, (_, i) => i + 1)

/** Reproduces every published experiment at full size. To run a single one, use `hearsay-lab experiment run`. */
export const check: Check = {
  name: 'experiments',
  title: 'every decisive claim of every experiment is within its band',
  async run(_size, report, signal) {
    const onProgress = ({ experiment, done }: RunProgress): void => {
      if (done === 0) report.progress(experiment.id)
    }
    setPriority(constants.priority.PRIORITY_LOW) // other checks of the shard measure time
    await using pool = new ExperimentPool(signal)
    for (const seed of SEEDS) {
      const options = { seed, scale: 1, runs: 1, signal, onProgress, measure: pool.measure }
      const { results, isCancelled } = await runExperiments(experiments, options)
      report.expect(!isCancelled, `seed ${seed}: the run was cancelled`)
      report.figure(`experiments, seed ${seed}`, results.length)
      for (const result of results) reportResult(report, result, seed)
    }
  },
}

function reportResult(report: Report, result: ExperimentResult, seed: number): void {
  const { id } = result.experiment
  if (result.outcome === 'failed') return report.expect(false, `${id}, seed ${seed}, failed: ${result.error}`)
  report.figure(`${id}, seed ${seed}`, result.seconds, 's')
  for (const { claim, measured, verdict } of result.claims) {
    const name = `${id}, ${claim.id}, seed ${seed}`
    const text = `${formatQuantity(measured.value, claim.unit)}, ${verdict} (${formatBand(claim.band)})`
    report.figure(name, text)
    report.expect(Number.isFinite(measured.value) && verdict !== 'fails', `${name}: ${text}`)
  }
}
