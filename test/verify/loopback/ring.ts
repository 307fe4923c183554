import { setTimeout as sleep } from 'node:timers/promises'
import { monotonicNow } from '../../e2e/chaos/history.ts'
import { SHARDING_CHECKERS } from '../../features/ring/checkers.ts'
import type { Entry, ShardingHistory } from '../../features/ring/history.ts'
import { LoopbackCluster, type Member } from '../../features/ring/loopback-cluster.ts'
import { freePorts } from '../../support/free-ports.ts'
import { entriesOf } from '../../support/history-file.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

interface Plan {
  readonly processes: number
  readonly keys: number
  /** Each process takes 20 steps per second, and fewer on an overloaded machine. */
  readonly requestsPerStep: number
  /** How often the singleton's member leaves, is killed and is frozen. */
  readonly leaves: number
  readonly kills: number
  readonly freezes: number
  /** The time under load between two changes. */
  readonly calmMs: number
}

const PLANS: Readonly<Record<CheckSize, Plan>> = {
  small: { processes: 3, keys: 50, requestsPerStep: 2, leaves: 0, kills: 1, freezes: 0, calmMs: 100 },
  full: { processes: 10, keys: 1000, requestsPerStep: 2, leaves: 5, kills: 7, freezes: 5, calmMs: 1000 },
}

/** Adds a duration in milliseconds to a figure. */
type Measure = (name: string, ms: number) => void

/** A ring and a singleton keep their guarantees between real processes. See test/features/ring/README.md. */
export const check: Check = {
  name: 'ring',
  title:
    'under load, a rolling restart causes no error and loses no state, and kill -9 affects only the keys of its victim',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const ports = await freePorts(plan.processes)
    await using cluster = new LoopbackCluster(ports, plan)
    const timings = new Map<string, number[]>()
    const measure: Measure = (name, ms) => timings.set(name, [...(timings.get(name) ?? []), ms])
    const step = (text: string): Promise<void> => {
      report.progress(text)
      return sleep(plan.calmMs, undefined, { signal })
    }
    for (const port of ports) await cluster.start(port)
    for (const member of [...cluster.running]) {
      await step(`restarting ${member.name}`)
      await cluster.leave(member)
      await cluster.start(member.port)
    }
    for (const [fault, times] of [
      [leave, plan.leaves],
      [kill, plan.kills],
      [freeze, plan.freezes],
    ] as const) {
      for (let i = 1; i <= times; i++) {
        await step(`${fault.name} ${i} of ${times}`)
        const snapshots = await cluster.observer.untilAgreed()
        const { taskOwner, served } = snapshots.find(({ isTaskRunning }) => isTaskRunning) ?? {}
        await fault(cluster, cluster.running.find(({ name }) => name === taskOwner) as Member, measure, new Set(served))
      }
    }
    await step('settling')
    await cluster.finish()
    const history = await cluster.observer.judge(size, report)
    for (const [name, values] of timings) report.figure(name, spread(values), 'ms (min / median / max)')
    reportWarnings(cluster, report)
    if (history === undefined) return report.expect(false, `the histories are in ${cluster.folder}`)
    await cluster.removeFolder()
    reportLatencies(history, report)
    expectNoticedKills(history, report)
  },
}

/** Waits for an entry of a type after a time, and returns how much later it came. */
async function untilNext(
  cluster: LoopbackCluster,
  type: Entry['type'],
  since: number,
  client?: number,
): Promise<number> {
  const find = (): Entry | undefined =>
    cluster.observer
      .tasks()
      .find((entry) => entry.at > since && entry.type === type && entry.client === (client ?? entry.client))
  await waitUntil(type, () => cluster.assertRunning() && find() !== undefined, { everyMs: 200 })
  return (find() as Entry).at - since
}

async function leave(cluster: LoopbackCluster, holder: Member, measure: Measure): Promise<void> {
  const since = monotonicNow()
  await cluster.leave(holder)
  const stoppedMs = await untilNext(cluster, 'task stopped', since, holder.number)
  measure('singleton gap in a graceful leave', (await untilNext(cluster, 'task started', since)) - stoppedMs)
  await cluster.start(holder.port)
}

async function kill(cluster: LoopbackCluster, holder: Member, measure: Measure, keys: Set<number>): Promise<void> {
  await cluster.observer.disturb({ kind: 'crash', keys }, async () => {
    const since = monotonicNow()
    await cluster.kill(holder)
    measure('singleton failover after kill -9', await untilNext(cluster, 'task started', since))
    measure('  of which until the first member reports the failure', firstFailureAt(cluster, holder, since) - since)
  })
  await cluster.start(holder.port)
}

async function freeze(cluster: LoopbackCluster, holder: Member, measure: Measure): Promise<void> {
  const { observer } = cluster
  await observer.disturb({ kind: 'pause' }, async () => {
    observer.record(holder.number, { type: 'paused' })
    const since = monotonicNow()
    holder.process.signal('SIGSTOP')
    measure('singleton failover after SIGSTOP', await untilNext(cluster, 'task started', since))
    measure('  of which until the first member gives up on it', firstFailureAt(cluster, holder, since) - since)
    const resumedAt = monotonicNow()
    holder.process.signal('SIGCONT')
    observer.record(holder.number, { type: 'resumed' })
    measure(
      'signal of the frozen task after SIGCONT',
      await untilNext(cluster, 'task aborted', resumedAt, holder.number),
    )
  })
}

function firstFailureAt({ running }: LoopbackCluster, victim: Member, since: number): number {
  const failures = running.flatMap(({ lines }) =>
    lines.filter(([word, name]) => word === 'fail' && name === victim.name),
  )
  return Math.min(...failures.map(([, , at]) => Number(at)).filter((at) => at > since))
}

function spread(values: readonly number[], shares = [0, 0.5, 1]): string {
  const sorted = values.toSorted((a, b) => a - b)
  return shares.map((share) => sorted[Math.round(share * (sorted.length - 1))]?.toFixed(0)).join(' / ')
}

function reportWarnings({ started }: LoopbackCluster, report: Report): void {
  const counts: Record<string, number> = {}
  for (const [word, code = ''] of started.flatMap(({ lines }) => lines))
    if (word === 'warning') counts[code] = (counts[code] ?? 0) + 1
  report.note(`warnings: ${JSON.stringify(counts)}`)
}

/** Reports how long requests took until their handler started. */
function reportLatencies({ entries, disturbances }: ShardingHistory, report: Report): void {
  const servedAt = new Map(entriesOf(entries, 'serving').map(({ id, at }) => [id, at]))
  const groups = new Map<string, number[]>()
  for (const { id, key, at } of entriesOf(entries, 'requesting')) {
    const { kind, keys } = disturbances.find(({ from, to }) => from <= (servedAt.get(id) ?? at) && at <= to) ?? {}
    if (kind === 'absence' || !servedAt.has(id)) continue
    const name = keys === undefined ? 'graceful changes' : `a kill, ${keys.has(key) ? "the victim's" : 'other'} keys`
    if (!groups.has(name)) groups.set(name, [])
    groups.get(name)?.push((servedAt.get(id) as number) - at)
  }
  for (const [name, values] of groups)
    report.figure(`wait for the handler, during ${name}`, spread(values, [0.5, 0.99, 1]), 'ms (median / 99% / max)')
}

/** Shows that the checkers would notice lost state, by judging the real history as if nothing had been killed. */
function expectNoticedKills(history: ShardingHistory, report: Report): void {
  const entries = history.entries.filter(({ type }) => type !== 'killed')
  for (const { name, violations } of SHARDING_CHECKERS) {
    if (name !== 'only a crash loses state' && name !== 'singletons overlap only after an absence') continue
    const [first] = violations({ ...history, entries, disturbances: [] })
    report.expect(first !== undefined, `the checker "${name}" did not notice a kill`)
  }
}
