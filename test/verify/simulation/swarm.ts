import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { toChromeTrace } from '../../../packages/hearsay/src/sim/index.ts'
import { commitId } from '../../support/commit.ts'
import { replayedSeed } from '../../support/seed.ts'
import { TUNABLES, formatTunables } from '../../swarm/tunables.ts'
import { runSeed, type SeedOptions, type SeedOutcome } from '../../swarm/run-seed.ts'
import { replaySwarmRun, shrinkSeed } from '../../swarm/shrink-seed.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { nodeName } from '../../../packages/lab/src/layers/membership.ts'
import { planOf } from '../../swarm/plan.ts'
import type { Check, Report } from '../check.ts'
import { seedCheck, seedsFor, sum } from '../seed-check.ts'

/** The number of failing seeds to shrink, and the run budget for each. */
const MAX_SHRUNK = 2
const SHRINK_RUNS = 200
/** With refutation disabled the cluster never heals. */
const BUG: SeedOptions = { injectBug: true, healTimeoutMs: 100_000 }
const BUG_SEEDS = { small: 2, full: 20 }

/** The cost of a run grows with the square of its size. */
const isCheap = (seed: number): boolean => planOf(seed).nodes <= 8

const healing = seedCheck({
  name: 'swarm',
  title: 'after random faults, every live node sees exactly the live nodes; a deliberate bug is caught and replays',
  smallTimeoutMs: 180_000,
  seeds: { small: 12, full: 300 },
  isCheap,
  runSeed: (seed) => runSeed(seed),
  summarize,
})

/** Random clusters under random faults, in virtual time. */
export const check: Check = {
  ...healing,
  async run(size, report, signal) {
    const { HEARSAY_REPLAY: replayFile } = process.env
    if (replayFile !== undefined) return runReplayFile(replayFile, report)
    const only = replayedSeed()
    if (only !== undefined) return replay(only, report)
    await healing.run(size, report, signal)
    await detectInjectedBug(report, seedsFor(size, { seeds: BUG_SEEDS, isCheap }))
  },
}

async function replay(seed: number, report: Report): Promise<void> {
  const options = process.env['HEARSAY_PLANT_BUG'] === '1' ? BUG : {}
  const outcome = await runSeed(seed, { ...options, ...tracing(report) })
  report.figure('nodes', outcome.nodes)
  report.figure('faults', outcome.faults)
  report.note(`tunables: ${formatTunables(outcome.tunables) || 'none'}`)
  report.figure('trace hash', outcome.traceHash)
  report.expect(outcome.failure === undefined, outcome.failure ?? '')
  if (outcome.fingerprint !== undefined) await reportShrunk(outcome, report, options)
}

/** Runs a replay file, given as JSON or as a path, and reports whether it still produces the recorded trace. */
async function runReplayFile(source: string, report: Report): Promise<void> {
  const { replayFile, outcome } = await replaySwarmRun(
    existsSync(source) ? readFileSync(source, 'utf8') : source,
    tracing(report).inspect,
  )
  report.figure('recorded at commit', replayFile.commit)
  report.figure('nodes', outcome.nodes)
  report.figure('faults', outcome.faults)
  report.note(`tunables: ${formatTunables(outcome.tunables) || 'none'}`)
  report.figure('trace hash', outcome.traceHash)
  const isSame = outcome.traceHash === replayFile.traceHash
  report.note(isSame ? 'the trace matches the replay file' : `the replay file has the trace ${replayFile.traceHash}`)
  report.expect(outcome.failure === undefined, outcome.failure ?? '')
}

/** Writes the trace of a replayed run to the file `HEARSAY_TRACE`, if set, for ui.perfetto.dev. */
function tracing(report: Report): Pick<SeedOptions, 'inspect'> {
  const { HEARSAY_TRACE: path } = process.env
  if (path === undefined) return {}
  return {
    inspect: (sim, { schedule }) => {
      writeFileSync(path, toChromeTrace(sim.trace, { schedule, nodeName }))
      report.note(`trace written to ${path}`)
    },
  }
}

/** Shrinks a failing seed and reports the faults that are needed to reproduce it. */
async function reportShrunk(outcome: SeedOutcome, report: Report, options: SeedOptions = {}): Promise<void> {
  const { seed, fingerprint, faults, nodes } = outcome
  if (fingerprint === undefined) return
  report.progress(`shrinking seed ${seed}`)
  const { shrunk, command } = await shrinkSeed(seed, {
    ...options,
    fingerprint,
    commit: commitId(),
    maxRuns: SHRINK_RUNS,
  })
  const left = `${shrunk.schedule.length} of ${faults} faults and ${shrunk.nodes} of ${nodes} nodes`
  report.note(
    `seed ${seed} fails with ${left} (${shrunk.isMinimal ? 'each fault is needed' : 'the run limit was reached'})`,
  )
  for (const fault of shrunk.schedule) report.note(JSON.stringify(fault))
  report.note(`tunables: ${formatTunables(shrunk.tunables ?? {}) || 'none needed'}`)
  report.note(command)
}

async function summarize(report: Report, outcomes: readonly SeedOutcome[]): Promise<void> {
  const healed = outcomes.map((outcome) => outcome.healedAfterMs)
  const varied = outcomes.map(({ tunables }) => Object.keys(tunables))
  report.figure('seeds with non-default settings', varied.filter((names) => names.length > 0).length)
  report.figure('settings varied', new Set(varied.flat()).size, `of ${Object.keys(TUNABLES).length}`)
  report.figure('events', sum(outcomes, 'events'))
  report.figure('agreement after the faults, median', (quantile(healed, 0.5, 'upper') || 0) / 1000, 'virtual s')
  report.figure('agreement after the faults, worst', (quantile(healed, 1) || 0) / 1000, 'virtual s')
  const failed = outcomes.filter(({ failure }) => failure !== undefined)
  for (const outcome of failed.slice(0, MAX_SHRUNK)) await reportShrunk(outcome, report)
}

async function detectInjectedBug(report: Report, seeds: readonly number[]): Promise<void> {
  const outcomes: SeedOutcome[] = []
  for (const seed of seeds) outcomes.push(await runSeed(seed, BUG))
  const failing = outcomes.find((outcome) => outcome.failure !== undefined)
  report.expect(failing !== undefined, `none of ${seeds.length} seeds detected that refutation was disabled`)
  if (failing === undefined) return
  report.figure(
    'planted bug caught in',
    outcomes.filter((o) => o.failure !== undefined).length,
    `of ${seeds.length} seeds`,
  )
  const replayed = `HEARSAY_SEED=${failing.seed} HEARSAY_PLANT_BUG=1 npm run verify -- swarm`
  report.note(`planted bug: seed ${failing.seed}: ${failing.failure}\n${replayed}`)
  const again = await runSeed(failing.seed, BUG)
  report.expect(
    again.failure === failing.failure && again.traceHash === failing.traceHash,
    'the planted bug did not replay',
  )
}
