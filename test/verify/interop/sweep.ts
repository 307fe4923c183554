import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { PeerServer } from '../../support/peer-server.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { ProgramResult } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { SweepFolder } from '../../e2e/sweep/sweep-folder.ts'
import { firstInJob, SweepWorker } from '../../e2e/sweep/sweep-worker.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/** The number of seeds for each of the four grid points. */
const SEEDS = { small: 15, full: 500 }
const GRID_POINTS = 4
const WORKERS = 3
const UNREACHABLE = 5
/** Longer than the queue's timeout for a stalled worker. */
const PAUSED_MS = 8000
const THREADS = '4'

/** A sweep gives the same results however it is distributed or interrupted. */
export const check: Check = {
  name: 'sweep',
  title:
    'a sweep writes the same result file with one thread, with four, after an interruption, and on three queue workers of which one is killed',
  smallTimeoutMs: 120_000,
  async run(size, report, signal) {
    const seeds = SEEDS[size]
    using folder = new SweepFolder(createSweep(seeds), GRID_POINTS * seeds, signal)
    report.figure('points', folder.points)
    report.progress('one thread')
    expectSuccess(report, 'one thread', await folder.run('one', '--workers', '1'))
    report.expect(folder.lines('one') === folder.points, `one thread: ${folder.lines('one')} lines`)
    report.progress('four threads')
    expectSuccess(report, 'four threads', await folder.run('four', '--workers', THREADS))
    expectEqual(report, folder, 'four')
    await interrupted(folder, report)
    if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
    await sweepOverQueue(folder, size, report)
    if (size === 'full') await withoutRedis(folder, report)
  },
}

function createSweep(seeds: number): string {
  return `task: swim-detection
grid:
  loss: [0, 0.05]
  suspicionMult: [3, 5]
fixed: { nodes: 6, restMs: 2000, watchMs: 8000 }
seeds: ${seeds}
`
}

/** Kills a sweep, leaves a half-written line in its result file, and resumes it. */
async function interrupted(folder: SweepFolder, report: Report): Promise<void> {
  report.progress('interrupting and resuming')
  const first = folder.start('resumed', '--workers', '2')
  await waitUntil('some points are measured', () => folder.lines('resumed') > 2, { timeoutMs: 300_000, everyMs: 5 })
  await first.kill()
  const kept = folder.lines('resumed')
  report.expect(kept < folder.points, 'the run finished before it was interrupted')
  appendFileSync(folder.path('resumed'), '{"point":')
  const end = await folder.run('resumed', '--workers', '2')
  expectSuccess(report, 'points kept by the interrupted run', end, 'resumed')
  expectEqual(report, folder, 'resumed')
}

async function sweepOverQueue(folder: SweepFolder, size: CheckSize, report: Report): Promise<void> {
  report.progress(`three workers, one of which is killed${size === 'full' ? ', another one paused' : ''}`)
  await using redis = await PeerServer.start('redis-server')
  const url = `redis://${redis.address}`
  const workers = Array.from({ length: WORKERS }, () => new SweepWorker(url))
  try {
    await Promise.all(workers.map((worker) => worker.ready()))
    const run = folder.run('queue', '--queue', url)
    const killed = killInJob(workers, folder.points, run, size)
    const frozen = size === 'full' ? killed.then((victim) => pauseInJob(workers, victim, folder.points, run)) : killed
    const end = await run
    expectSuccess(report, 'three workers', end)
    report.expect((await killed) !== undefined, 'no worker could be killed during a job')
    report.expect((await frozen) !== undefined, 'no worker could be paused during a job')
    const { redone } = parseSummary(end)
    report.figure('jobs redone after a worker was lost', redone)
    // A small job may finish before the signal arrives.
    if (size === 'full') report.expect(redone > 1, 'the killed worker and the paused one had no jobs')
    for (const [i, { done }] of workers.entries()) report.figure(`points measured by worker ${i + 1}`, done)
    expectEqual(report, folder, 'queue')
  } finally {
    await Promise.all(workers.map((worker) => worker.process.kill()))
  }
}

/** Kills a worker during a job, so that another worker must redo the job. */
async function killInJob(
  workers: readonly SweepWorker[],
  points: number,
  finished: Promise<unknown>,
  size: CheckSize,
): Promise<SweepWorker | undefined> {
  const victim = await firstInJob(workers, points / 20, finished, size === 'small' ? 1 : 2)
  await victim?.process.kill()
  return victim
}

/** Pauses another worker until its job is reassigned, so that the job runs twice. */
async function pauseInJob(
  workers: readonly SweepWorker[],
  victim: SweepWorker | undefined,
  points: number,
  finished: Promise<unknown>,
): Promise<SweepWorker | undefined> {
  const others = workers.filter((worker) => worker !== victim)
  const sleeper = await firstInJob(others, points / 10, finished)
  sleeper?.process.signal('SIGSTOP')
  if (sleeper !== undefined) await sleep(PAUSED_MS)
  sleeper?.process.signal('SIGCONT')
  return sleeper
}

/** Kills Redis mid-sweep. The coordinator and the worker must report it, and the sweep must be resumable. */
async function withoutRedis(folder: SweepFolder, report: Report): Promise<void> {
  report.progress('killing Redis')
  await using redis = await PeerServer.start('redis-server')
  const url = `redis://${redis.address}`
  const worker = await new SweepWorker(url).ready()
  const run = folder.start('lost', '--queue', url)
  await waitUntil('some points are measured', () => folder.lines('lost') >= folder.points / 20, { timeoutMs: 300_000 })
  await redis.kill()
  await Promise.all([run.exited, worker.process.exited])
  const codes = [run.child.exitCode, worker.process.child.exitCode]
  report.expect(
    codes.every((code) => code === UNREACHABLE),
    `without Redis, the coordinator and worker exited with ${codes.join(' and ')}: ${run.output.slice(-500)}`,
  )
  expectSuccess(report, 'points kept without Redis', await folder.run('lost', '--workers', '2'), 'resumed')
  expectEqual(report, folder, 'lost')
}

interface Summary {
  readonly seconds: number
  readonly resumed: number
  readonly redone: number
}

function expectSuccess(report: Report, name: string, end: ProgramResult, key: 'seconds' | 'resumed' = 'seconds'): void {
  report.expect(end.code === 0, `${name}: exit code ${end.code}: ${end.stderr.slice(-1000)}`)
  if (end.code === 0) report.figure(name, parseSummary(end)[key], key === 'seconds' ? 's' : '')
}

function parseSummary(end: ProgramResult): Summary {
  if (end.code !== 0) return { seconds: 0, resumed: 0, redone: 0 }
  return JSON.parse(end.stdout) as Summary
}

function expectEqual(report: Report, folder: SweepFolder, out: string): void {
  report.expect(folder.read(out) === folder.read('one'), `the result file "${out}" differs from that of one thread`)
}
