import { deriveSeed, Rng } from 'hearsay-common'
import { exponential } from '../../interop/maelstrom/latencies.ts'
import { ORIGINAL_TESTS, originalProgram, runOriginal } from '../../interop/maelstrom/original.ts'
import { runWorkload, type WorkloadOutcome, type WorkloadRun } from '../../interop/maelstrom/run-workload.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check, Report } from '../check.ts'

/** Nodes respond from memory. Slower responses mean that the machine is overloaded and timings are meaningless. */
const MAX_RESPONSE_MS = 25

/** Performance limits, checked at full size only. */
interface Limits {
  readonly messages?: number
  readonly medianMs?: number
  readonly maxMs?: number
}

interface NamedRun {
  readonly name: string
  readonly run: WorkloadRun
  readonly limits?: Limits
}

/** Runs `hearsay-lab maelstrom` processes against our emulation of Maelstrom's network, clients and checkers. */
export const check: Check = {
  name: 'maelstrom',
  title:
    'under partitions, no acknowledged value is lost, counters are correct, ids are unique and transactions are read committed; broadcasts need few messages',
  async run(size, report, signal) {
    const seed = replayedSeed() ?? 1
    await (size === 'small' ? runSmall(seed, report, signal) : runFull(seed, report, signal))
    await runOriginals(report, signal)
  },
}

/** Runs all workloads concurrently, because only correctness is checked. */
async function runSmall(seed: number, report: Report, signal: AbortSignal): Promise<void> {
  const runs = smallRuns(seed)
  const outcomes = await Promise.all(runs.map(({ run }) => runWorkload(run, signal)))
  for (const [i, outcome] of outcomes.entries()) reportOutcome(report, (runs[i] as NamedRun).name, outcome)
}

async function runFull(seed: number, report: Report, signal: AbortSignal): Promise<void> {
  for (const { name, run, limits } of fullRuns(seed)) {
    report.progress(name)
    const outcome = await runWorkload(run, signal)
    reportOutcome(report, name, outcome)
    if (limits !== undefined) checkLimits(report, name, outcome, limits)
  }
}

/** Three processes and two partitions in two seconds. */
function smallRuns(seed: number): NamedRun[] {
  const base = { nodes: 3, rate: 50, seconds: 2, partitionEveryMs: 400, restMs: 0 }
  const workloads = ['echo', 'unique-ids', 'broadcast', 'g-set', 'g-counter', 'pn-counter', 'txn-rw-register'] as const
  return workloads.map((workload, i) => {
    const own = deriveSeed(seed, i)
    return { name: workload, run: { ...base, workload, seed: own, latency: exponential(20, new Rng(own)) } }
  })
}

/** The limits are those of Gossip Glomers challenges 3d and 3e, with stricter message counts. */
function fullRuns(seed: number): NamedRun[] {
  const broadcast = {
    workload: 'broadcast',
    nodes: 25,
    rate: 100,
    seconds: 20,
    partitionEveryMs: 0,
    restMs: 10_000,
    seed,
  } as const
  const latency = (): number => 100
  const limits = { medianMs: 400, maxMs: 600 }
  const partitioned = { nodes: 5, rate: 50, seconds: 20, partitionEveryMs: 5000, restMs: 10_000 }
  const others = ['g-set', 'g-counter', 'pn-counter', 'txn-rw-register', 'unique-ids', 'echo'] as const
  return [
    { name: 'broadcast (3d)', run: { ...broadcast, latency }, limits: { ...limits, messages: 12.5 } },
    {
      name: 'broadcast --batch 100 (3e)',
      run: { ...broadcast, latency, args: ['--batch', '100'] },
      limits: { medianMs: 1000, maxMs: 2000, messages: 6 },
    },
    { name: 'broadcast, 5 s partitions (3c)', run: { ...broadcast, latency, partitionEveryMs: 5000 } },
    ...others.map((workload, i) => {
      const own = deriveSeed(seed, i)
      const run = { ...partitioned, workload, seed: own, latency: exponential(100, new Rng(own)) }
      return { name: `${workload}, 5 s partitions, exponential latency`, run }
    }),
  ]
}

function reportOutcome(report: Report, name: string, outcome: WorkloadOutcome): void {
  report.figure(`${name}: operations`, outcome.operations)
  report.figure(`${name}: messages per operation`, outcome.messagesPerOperation)
  report.figure(`${name}: client response time, p99`, outcome.responseMs, 'ms')
  if (name.startsWith('broadcast')) {
    report.figure(`${name}: median stable latency`, outcome.medianMs, 'ms')
    report.figure(`${name}: max stable latency`, outcome.maxMs, 'ms')
  }
  for (const failure of outcome.failures) report.expect(false, failure)
}

function checkLimits(report: Report, name: string, outcome: WorkloadOutcome, limits: Limits): void {
  if (outcome.responseMs > MAX_RESPONSE_MS) {
    return report.note(`${name}: the machine was overloaded, so only correctness was checked`)
  }
  const { messages = Infinity, medianMs = Infinity, maxMs = Infinity } = limits
  const { messagesPerOperation } = outcome
  report.expect(messagesPerOperation <= messages, `${name}: ${messagesPerOperation} messages per operation`)
  report.expect(outcome.medianMs < medianMs, `${name}: a median of ${outcome.medianMs} ms`)
  report.expect(outcome.maxMs < maxMs, `${name}: a max latency of ${outcome.maxMs} ms`)
}

/** Maelstrom itself is not available from a package registry, so its absence is not a skip. */
async function runOriginals(report: Report, signal: AbortSignal): Promise<void> {
  const program = originalProgram()
  if (program === undefined) return report.note('not run under Maelstrom itself: set HEARSAY_MAELSTROM to its path')
  for (const [workload, args] of ORIGINAL_TESTS) {
    report.progress(`${program}: ${workload}`)
    const failure = await runOriginal(program, workload, args, signal)
    report.expect(failure === undefined, `Maelstrom: ${failure}`)
  }
  report.figure('tests under Maelstrom itself', ORIGINAL_TESTS.length)
}
