import { ledger } from '../../packages/lab/src/experiments/claims/ledger.ts'
import { ExperimentThreads } from '../../packages/lab/src/experiments/experiment-threads.ts'
import {
  type Experiment,
  type ExperimentResult,
  experiments,
  type JudgedClaim,
  type RunProgress,
  runExperiments,
} from '../../packages/lab/src/experiments/index.ts'
import { bandText, quantityText } from '../../packages/lab/src/experiments/number-text.ts'
import { isCompiled } from '../support/run-apart.ts'
import type { Check, CheckSize, Report } from './check.ts'

/** The small form shows that each one runs; only the full size says anything about claims. */
const SCALE = { small: 0.01, full: 1 }
/** A claim that holds by the luck of one seed does not hold. */
const SEEDS = { small: [1], full: [1, 2] }
const LEDGER_SEEDS = { small: [1], full: [1, 2, 3] }

/** Which experiments a check runs, by the beginnings of their ids. */
const SUBJECTS = {
  replicas: ['death-certificates', 'scuttlebutt', 'endpoint-gossip', 'reconcile-', 'aggregation', 'corrupted-state'],
  coordinates: ['coordinates'],
  detection: ['swim', 'lifeguard', 'flapping', 'phi-', 'rapid-'],
} as const

type IsPart = (experiment: Experiment) => boolean

function oneOf(beginnings: readonly string[]): IsPart {
  return ({ id }) => beginnings.some((beginning) => id.startsWith(beginning))
}

const isElsewhere = oneOf(Object.values(SUBJECTS).flat())

/** Every experiment is part of one of these checks. */
export const experimentsChecks: readonly Check[] = [
  checkOf('detection', 'who is found dead, when, and who wrongly', oneOf(SUBJECTS.detection)),
  checkOf('spreading', 'how news spread: rumours, trees, topics, blocks', (one) => !isElsewhere(one)),
  checkOf('replicas', 'how copies become equal, and what a cluster knows of itself', oneOf(SUBJECTS.replicas)),
  checkOf('coordinates', 'how well nodes find their places', oneOf(SUBJECTS.coordinates)),
]

/** Every computation of the claims ledger. */
export const ledgerCheck: Check = {
  name: 'ledger',
  title: 'each claim of the ledger that can be computed comes out as the ledger says',
  async run(size, report) {
    for (const seed of LEDGER_SEEDS[size]) checkLedger(report, seed)
  },
}

function checkOf(subject: string, about: string, isPart: IsPart): Check {
  return {
    name: `experiments-${subject}`,
    title: `${about}: at full size every claim of these experiments that decides holds`,
    smallLimitMs: 300_000,
    run: (size, report, signal) => runAll(experiments.filter(isPart), size, report, signal),
  }
}

async function runAll(
  chosen: readonly Experiment[],
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const onProgress = ({ experiment, done }: RunProgress): void => {
    if (done === 0) report.progress(experiment.id)
  }
  await using threads = isCompiled() ? new ExperimentThreads(signal) : undefined
  for (const seed of SEEDS[size]) {
    const elsewhere = threads === undefined ? {} : { measure: threads.measure }
    const options = { seed, scale: SCALE[size], runs: 1, signal, onProgress, ...elsewhere }
    const { results, isCancelled } = await runExperiments(chosen, options)
    report.expect(!isCancelled, `seed ${seed}: not every experiment was run`)
    report.figure(`experiments, seed ${seed}`, results.length)
    for (const result of results) tell(report, result, seed, size === 'full')
    const seconds = results.reduce((sum, result) => sum + (result.outcome === 'failed' ? 0 : result.seconds), 0)
    report.figure(`all of them, seed ${seed}`, seconds, 's')
  }
}

function tell(report: Report, result: ExperimentResult, seed: number, isDecisive: boolean): void {
  const { id } = result.experiment
  if (result.outcome === 'failed') return report.expect(false, `${id}, seed ${seed}, broke off: ${result.error}`)
  report.figure(`${id}, seed ${seed}`, result.seconds, 's')
  for (const judged of result.claims) tellClaim(report, `${id}, ${judged.claim.id}, seed ${seed}`, judged, isDecisive)
}

function tellClaim(report: Report, name: string, { claim, measured, verdict }: JudgedClaim, isDecisive: boolean): void {
  report.expect(Number.isFinite(measured.value), `${name}: measured ${measured.value}`)
  if (!isDecisive) return
  const text = `${quantityText(measured.value, claim.unit)}, ${verdict} (${bandText(claim.band)})`
  report.figure(name, text)
  report.expect(verdict !== 'fails', `${name}: ${text}`)
}

function checkLedger(report: Report, seed: number): void {
  report.progress(`the claims ledger, seed ${seed}`)
  const runs = ledger.filter(({ run }) => run !== undefined)
  report.figure(`computations of the ledger, seed ${seed}`, runs.length)
  for (const { id, run, verdict } of runs) {
    const told = run?.run(seed).verdict
    report.expect(told === verdict, `${id} is "${verdict}" in the ledger, seed ${seed} says "${told}"`)
  }
}
