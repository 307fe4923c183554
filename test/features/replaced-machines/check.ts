import { pathToFileURL } from 'node:url'
import { WorkerPool } from '../../../packages/lab/src/workers/worker-pool.ts'
import { builtScript } from '../../support/project.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { CheckSize, Report } from '../../verify/check.ts'
import { EXCUSES } from './excuses.ts'
import type { Job } from './job-worker.ts'
import { PLANTED_BUGS, type PlantedBug } from './planted-bugs.ts'
import { ROWS } from './rows.ts'
import { describeSetup, type Outcome } from './run.ts'
import { scheduleOf, VARIANTS } from './schedule.ts'

/** The number of random schedules. The small size has one for each platform. */
const SEEDS = { small: 5, full: 15 * VARIANTS.length } as const
/** The same for sites with a record. */
const RECORD_SEEDS = { small: 2, full: 4 * VARIANTS.length } as const
/** The step between the rows that run. */
const ROW_STEPS = { small: 12, full: 1 } as const
/** The number of random schedules in which a planted bug must show. */
const SEEDS_PER_BUG = 120

type Pool = WorkerPool<Job, Outcome>

/** Plays the rows and the random schedules that the size and the environment select. */
export async function checkReplacedMachines(size: CheckSize, report: Report, signal: AbortSignal): Promise<void> {
  const script = pathToFileURL(builtScript('test/features/replaced-machines/job-worker.js'))
  await using pool: Pool = new WorkerPool(script, { signal })
  const selection = process.env['HEARSAY_SCENARIO']
  const seed = replayedSeed()
  const jobs = selectJobs(size, selection, seed)
  let done = 0
  const play = async (job: Job): Promise<Outcome> => {
    const outcome = await pool.run(job)
    report.expect(outcome.failures.length === 0, describeFailure(job, outcome))
    if (++done % 25 === 0) report.progress(`run ${done} of ${jobs.length}`)
    return outcome
  }
  report.expect(jobs.length > 0, `no row matches "${selection}"`)
  const outcomes = await Promise.all(jobs.map(play))
  report.figure('rows', jobs.filter(({ row }) => row !== undefined).length)
  report.figure('random schedules', jobs.filter(({ row }) => row === undefined).length)
  reportOutcomes(report, outcomes)
  if (size === 'small' || selection !== undefined || seed !== undefined) return
  await Promise.all(Object.entries(PLANTED_BUGS).map(([name, bug]) => findBug(name, bug, pool, report)))
}

function selectJobs(size: CheckSize, selection: string | undefined, seed: number | undefined): Job[] {
  const titles = [...ROWS.keys()]
  if (selection !== undefined)
    return titles.filter((title) => title.includes(selection)).map((row) => ({ row, seed: seed ?? 1 }))
  const record = process.env['HEARSAY_RECORD']
  if (seed !== undefined) return [{ seed, hasRecord: record === 'yes' }]
  const rows = titles.filter((_, i) => i % ROW_STEPS[size] === 0).map((row) => ({ row, seed: 1 }))
  const schedules = (hasRecord: boolean, counts: Readonly<Record<CheckSize, number>>): Job[] => {
    const length = size === 'full' ? Number(process.env['HEARSAY_SEEDS'] ?? counts.full) : counts.small
    return Array.from({ length }, (_, i) => ({ seed: i + 1, hasRecord }))
  }
  return [
    ...rows,
    ...(record === 'yes' ? [] : schedules(false, SEEDS)),
    ...(record === 'no' ? [] : schedules(true, RECORD_SEEDS)),
  ]
}

function reportOutcomes(report: Report, outcomes: readonly Outcome[]): void {
  const sumOf = (count: (outcome: Outcome) => number): number => outcomes.reduce((sum, one) => sum + count(one), 0)
  const figures: Record<string, (outcome: Outcome) => number> = {
    'failed runs': ({ failures }) => Number(failures.length > 0),
    'checked answers': ({ answers }) => answers,
    requests: ({ requests }) => requests,
    'failed requests': ({ failedRequests }) => failedRequests,
    'lost keys': ({ lostKeys }) => lostKeys,
  }
  for (const [name, count] of Object.entries(figures)) report.figure(name, sumOf(count))
  for (const excuse of Object.values(EXCUSES)) {
    const runs = sumOf(({ excuses }) => Number(excuses.includes(excuse)))
    report.figure(`excused: ${excuse}`, runs, 'runs')
  }
}

/** A bug counts as found by a random schedule that passes without it. */
async function findBug(name: string, { verdict }: PlantedBug, pool: Pool, report: Report): Promise<void> {
  for (let seed = 1; seed <= SEEDS_PER_BUG; seed++) {
    const failure = (await pool.run({ seed, bug: name })).failures.find((text) => verdict.test(text))
    if (failure === undefined || (await pool.run({ seed })).failures.length > 0) continue
    return report.note(`${name}: seed ${seed}: ${failure.slice(0, 200)}`)
  }
  report.expect(false, `the check misses ${name}`)
}

function describeFailure({ seed, row, hasRecord }: Job, { failures }: Outcome): string {
  const { setup, faults } = scheduleOf(seed, hasRecord)
  const title = row ?? `seed ${seed} (${describeSetup(setup)}: ${faults.map(({ kind }) => kind).join(', ')})`
  const selection = row === undefined ? '' : ` HEARSAY_SCENARIO=${JSON.stringify(row)}`
  const record = hasRecord === true ? ' HEARSAY_RECORD=yes' : ''
  const replay = `replay: HEARSAY_SEED=${seed}${selection}${record} npm run verify -- replaced-machines`
  return [title, ...failures, replay].join('\n  ')
}
