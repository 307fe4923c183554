import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Rng, shuffle } from 'hearsay-common'
import { ChaosCluster, type Client } from '../../e2e/chaos/chaos-cluster.ts'
import { checkHistories, type Verdict, type Violation } from '../../e2e/chaos/check-histories.ts'
import { checkAggregate, checkOutcome, checkSafety, type StateViolation, salesOf } from '../../e2e/chaos/check-state.ts'
import { checkpoint, type FaultKind, inject } from '../../e2e/chaos/fault-injector.ts'
import type { Entry, History } from '../../e2e/chaos/history.ts'
import type { StateEntry } from '../../e2e/chaos/state-history.ts'
import { writeLog } from '../../e2e/chaos/write-log.ts'
import { entriesOf } from '../../support/history-file.ts'
import { replayedSeed } from '../../support/seed.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const CLIENTS = 5
/** Enough for a rolling replacement to move every client to another host. */
const HOSTS = 2 * CLIENTS + 1
/** By then a subscriber must have a message or its gap: the longest fault, plus a margin. */
const DEADLINE_MS = 85_000
/** How long the clients may take to agree after the last write. An aggregate needs up to a minute. */
const SETTLE_MS = 90_000
const MIN_DELIVERED_SHARE = 0.9

interface Plan {
  /** Each with its duration in seconds. */
  readonly faults: readonly (readonly [kind: FaultKind, seconds: number])[]
  /** The time without a fault that follows each one. */
  readonly calmMs: number
  /** How often all clients are replaced after the faults. A short job runs in each round. */
  readonly rounds: number
  /** The stores' horizon without strict mode, which the longer faults and the age of the backup exceed. */
  readonly tombstoneMs: number
}

const PLANS: Record<CheckSize, Plan> = {
  small: {
    faults: [
      ['restart', 0],
      ['fast clock', 0.5],
      ['pause', 1],
      ['partition', 2],
      ['restore', 0],
    ],
    calmMs: 250,
    rounds: 1,
    tombstoneMs: 3000,
  },
  // The crash and the partition that outlasts the retention come first, so that their witnesses outlive the deadline.
  full: {
    faults: [
      ['crash', 0],
      ['restart', 0],
      ['partition', 66],
      ['fast clock', 4],
      ['pause', 2],
      ['slow clock', 4],
      ['restore', 0],
      ['one-way partition', 10],
      ['pause', 14],
      ['restart', 14],
      ['partition', 3],
      ['isolated leave', 0],
    ],
    calmMs: 1500,
    rounds: 3,
    tombstoneMs: 8000,
  },
}

/** Each plants a violation in the history of a client that finished, given the positions of two of its deliveries. */
const PLANTED: readonly (readonly [Violation['kind'], (history: History, first: number, second: number) => History])[] =
  [
    ['duplicate', (history, first) => history.toSpliced(first, 0, history[first] as Entry)],
    [
      'reordering',
      (history, first, second) => history.with(first, history[second] as Entry).with(second, history[first] as Entry),
    ],
    ['loss', (history, first) => loseSilently(history, first)],
    ['loss', (history, _first, second) => loseSilently(history, second)],
  ]

/**
 * All features keep their guarantees between real processes, as judged by what the clients record. The full size runs in
 * strict mode, unless `HEARSAY_STRICT=0` is set. The small size does so for even seeds.
 */
export const check: Check = {
  name: 'chaos',
  title:
    'under kill -9, lost disks, SIGSTOP, partitions, wrong clocks and rolling replacements, topics, state, rings, singletons and caches keep their guarantees',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const seed = replayedSeed() ?? randomInt(1e9)
    const isStrict = size === 'full' ? process.env['HEARSAY_STRICT'] !== '0' : seed % 2 === 0
    await using cluster = createCluster(plan, isStrict, report)
    if (cluster === undefined) return
    report.note(`HEARSAY_SEED=${seed} chooses the same victims; strict mode is ${isStrict ? 'on' : 'off'}`)
    // The clients start at once and are each other's seeds, so they can form separate groups at first.
    await cluster.sharding.disturb({ kind: 'absence' }, () => runFaults(cluster, plan, new Rng(seed), report, signal))
    const unconfirmed = await deploy(cluster, plan, report, signal)
    for (const problem of unconfirmed) report.expect(false, problem)
    const { histories, verdict, state, outcome } = await settle(cluster, size, report, signal)
    const violations = [...checkSafety(state), ...outcome]
    reportVerdict(verdict, size, report)
    reportState(state, violations, size, isStrict, report)
    const sharding = await cluster.sharding.judge(size, report)
    report.note(`warnings: ${JSON.stringify(Object.fromEntries(cluster.warnings))}`)
    const blames = ['QUARANTINE', 'ERR_BAD_SIGNATURE'].filter((code) => cluster.warnings.has(code))
    report.expect(blames.length === 0, `an honest client was blamed (${blames.join()})`)
    if (
      verdict.violations.length + violations.length + unconfirmed.length + blames.length > 0 ||
      sharding === undefined
    )
      return report.expect(false, `the histories are in ${cluster.folder}`)
    const survivors = cluster.running.map(({ number }) => number)
    await cluster.removeFolder()
    expectPlantedViolations(histories, survivors, size, report)
  },
}

function createCluster({ tombstoneMs }: Plan, isStrict: boolean, report: Report): ChaosCluster | undefined {
  try {
    return new ChaosCluster(HOSTS, tombstoneMs, isStrict)
  } catch (error) {
    report.skip(`cannot create network namespaces (requires Linux, root, iproute2 and nftables): ${String(error)}`)
    return undefined
  }
}

async function runFaults(
  cluster: ChaosCluster,
  plan: Plan,
  rng: Rng,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const wait = (ms: number): Promise<void> => sleep(ms, undefined, { signal })
  await Promise.all(Array.from({ length: CLIENTS }, () => cluster.start()))
  await wait(2000) // a publisher that crashes before anyone has heard of it causes no gap
  for (const [kind, seconds] of plan.faults) {
    const clients = [...cluster.running]
    shuffle(clients, () => rng.next())
    report.progress(`${kind} for ${seconds} s: ${clients.map(({ host }) => `n${host}`).join(' ')}`)
    const undo = await inject(cluster, kind, clients)
    cluster.command('publishQuietly') // on the quiet topic, no later message reveals the loss of this one
    await wait(seconds * 1000)
    await undo()
    await wait(plan.calmMs)
  }
  await checkpoint(cluster)
}

/** Replaces all clients without a pause. The cluster is healthy, so it returns each leave that left something behind. */
async function deploy(cluster: ChaosCluster, { rounds }: Plan, report: Report, signal: AbortSignal): Promise<string[]> {
  const earlierLeaves = new Set(entriesOf(cluster.stateHistory(), 'left'))
  cluster.isDeploying = true
  for (let round = 0; round < rounds; round++) {
    for (const [position, client] of [...cluster.running].entries()) {
      signal.throwIfAborted()
      report.progress(`replacing n${client.host}`)
      await Promise.all([cluster.leave(client), cluster.start(), position === round ? cluster.runJob() : undefined])
    }
  }
  return entriesOf(cluster.stateHistory(), 'left')
    .filter((leave) => !earlierLeaves.has(leave) && leave.unconfirmed.length > 0)
    .map(({ client, unconfirmed }) => `client ${client} did not hand over ${unconfirmed.join()}`)
}

/** Ends the workloads, and waits until the last messages have arrived and the replicas agree, or the time is up. */
async function settle(
  cluster: ChaosCluster,
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<{ histories: History[]; verdict: Verdict; state: readonly StateEntry[]; outcome: StateViolation[] }> {
  await waitUntil('the last client has published two ordered messages, in which to plant violations', () =>
    cluster
      .history(cluster.running.at(-1) as Client)
      .some((entry) => entry.type === 'published' && entry.stream === 'ordered' && entry.sequence === 2),
  )
  report.progress('settling')
  cluster.command('finish')
  const clients = cluster.running.map(({ number }) => number)
  for (const endAt = performance.now() + SETTLE_MS; ; ) {
    await sleep(1000, undefined, { signal })
    const isLast = performance.now() >= endAt
    const hasFinished = entriesOf(cluster.stateHistory(), 'finished').length === CLIENTS
    if (isLast && !hasFinished)
      throw new Error(`a publish or write still hangs; the histories are in ${cluster.folder}`)
    const state = await cluster.snapshot()
    // The small size ends before the first round of the aggregate.
    const outcome = [...checkOutcome(state, clients), ...(size === 'full' ? checkAggregate(state, clients) : [])]
    if (!isLast && (!hasFinished || outcome.length > 0)) continue
    const histories = cluster.histories()
    const verdict = checkHistories(histories, DEADLINE_MS)
    if (isLast || verdict.violations.length === 0) return { histories, verdict, state, outcome }
  }
}

function reportState(
  state: readonly StateEntry[],
  violations: readonly StateViolation[],
  size: CheckSize,
  isStrict: boolean,
  report: Report,
): void {
  const writes = [...writeLog(state).values()].filter(({ acknowledgedAt }) => Number.isFinite(acknowledgedAt))
  const quarantined = entriesOf(state, 'quarantined').flatMap(({ ids }) => ids).length
  const excused = (reason: string): number => writes.filter(({ excuse }) => excuse === reason).length
  report.figure('acknowledged writes', writes.length)
  report.figure('writes whose only copy may have been destroyed', excused('destroyed'))
  report.figure('writes that leave() reported', excused('reported'))
  report.figure('quarantined values', `${quarantined}, of which ${excused('quarantined')} had not reached all replicas`)
  for (const name of ['tickets', 'vouchers'] as const) {
    const { sold, stocked } = salesOf(state, name)
    report.figure(`${name} sold`, `${sold} of ${stocked}`)
  }
  report.figure('snapshots', entriesOf(state, 'snapshot').length)
  report.figure('violations of state', violations.length)
  for (const { kind, message } of violations.slice(0, 20)) report.expect(false, `${kind}: ${message}`)
  if (isStrict) report.expect(quarantined === 0, 'a store quarantined values in strict mode')
  if (size === 'small') return
  report.expect(isStrict || quarantined > 0, 'no replica returned after the tombstone horizon')
  report.expect(excused('destroyed') > 0 && excused('reported') > 0, 'the faults put no write at risk')
}

function reportVerdict({ violations, deliveries, gaps, owed }: Verdict, size: CheckSize, report: Report): void {
  const share = owed.delivered / Object.values(owed).reduce((sum, count) => sum + count)
  report.figure('deliveries', deliveries)
  for (const kind of ['exact', 'inexact', 'unconfirmed'] as const) {
    report.figure(`${kind} gaps`, `${gaps[kind]}, in place of ${owed[kind]} deliveries`)
  }
  report.figure('delivered rather than reported as a gap', 100 * share, '%')
  report.figure('violations of pub/sub', violations.length)
  for (const { kind, message } of violations.slice(0, 20)) report.expect(false, `${kind}: ${message}`)
  report.expect(share >= MIN_DELIVERED_SHARE, 'too many messages were replaced by gaps')
  if (size === 'full')
    report.expect(owed.exact > 0 && gaps.unconfirmed > 0, 'the faults did not cause both kinds of gap')
}

/** Removes a delivery, and the later gaps: one about a former client with the same name would excuse the loss. */
function loseSilently(history: History, position: number): History {
  return history.filter(({ type }, at) => at < position || (at > position && type !== 'gap'))
}

/** Shows that the checker would have noticed, by damaging the real histories. */
function expectPlantedViolations(
  histories: readonly History[],
  survivors: readonly number[],
  size: CheckSize,
  report: Report,
): void {
  const finds = (kind: Violation['kind'], damaged: readonly History[]): boolean =>
    checkHistories(damaged, DEADLINE_MS).violations.some((violation) => violation.kind === kind)
  const [subscriber = 0, publisher = 0] = survivors.slice(-2) // the subscriber is older, so it was owed each message
  const history = histories[subscriber] as History
  const positions = history.flatMap((entry, position) =>
    entry.type === 'delivered' && entry.stream === 'ordered' && entry.publisher === publisher ? position : [],
  )
  const [first = 0, second = 0] = positions.slice(-2)
  for (const [kind, plant] of PLANTED) {
    const damaged = histories.with(subscriber, plant(history, first, second))
    report.expect(finds(kind, damaged), `the checker missed a planted ${kind}`)
  }
  if (size === 'small') return
  const withoutGaps = histories.map((entries) => entries.filter(({ type }) => type !== 'gap'))
  report.expect(finds('loss', withoutGaps), 'the checker found no loss after all gaps were removed')
}
