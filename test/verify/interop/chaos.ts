import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Rng, shuffle } from '../../../packages/hearsay/src/base/rng.ts'
import { ChaosCluster, type Client } from '../../chaos/chaos-cluster.ts'
import { checkHistories, type Verdict, type Violation } from '../../chaos/check-histories.ts'
import type { Entry, History } from '../../chaos/history.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const CLIENTS = 5
/** A host for each client, for its rolling replacement, and for the successor of the one that crashes for good. */
const HOSTS = 2 * CLIENTS + 1
/** By then a subscriber must have a message or its gap: the longest fault, plus a margin. */
const DEADLINE_MS = 85_000
const MIN_DELIVERED_SHARE = 0.9

/** A fault with its duration in seconds. */
type Fault = readonly [kind: 'restart' | 'crash' | 'pause' | 'partition' | 'one-way partition', seconds: number]

interface Plan {
  readonly faults: readonly Fault[]
  /** The time without a fault that follows each one. */
  readonly calmMs: number
  /** The last generation of clients publishes until then. */
  readonly durationMs: number
  /** How long the last messages may take after that. */
  readonly settleMs: number
}

const PLANS: Record<CheckSize, Plan> = {
  small: {
    faults: [
      ['restart', 0],
      ['pause', 1],
      ['partition', 2],
    ],
    calmMs: 500,
    durationMs: 0,
    settleMs: 90_000,
  },
  // The crash and the partition that outlasts the retention come first, so that their witnesses outlive the deadline.
  full: {
    faults: [
      ['crash', 0],
      ['partition', 70],
      ['restart', 0],
      ['pause', 3],
      ['one-way partition', 12],
      ['restart', 12],
      ['pause', 20],
      ['partition', 4],
      ['partition', 20],
      ['restart', 2],
    ],
    calmMs: 4000,
    durationMs: 240_000,
    settleMs: 10_000,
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
    ['loss', (history, first) => history.toSpliced(first, 1)],
    ['loss', (history, _first, second) => history.toSpliced(second, 1)],
  ]

/** Pub/sub keeps its guarantees between real processes, as judged by the histories that the clients record. */
export const check: Check = {
  name: 'chaos',
  title:
    'under kill -9, SIGSTOP, partitions and a rolling replacement, each message arrives once and in order, or a gap does',
  async run(size, report, signal) {
    await using cluster = createCluster(report)
    if (cluster === undefined) return
    const seed = replayedSeed() ?? randomInt(1e9)
    report.note(`HEARSAY_SEED=${seed} chooses the same victims`)
    await runFaults(cluster, PLANS[size], new Rng(seed), report, signal)
    const { histories, verdict } = await settle(cluster, PLANS[size].settleMs, signal)
    reportVerdict(verdict, size, report)
    report.note(`warnings: ${JSON.stringify(Object.fromEntries(cluster.warnings))}`)
    if (verdict.violations.length > 0) return report.expect(false, `the histories are in ${cluster.folder}`)
    cluster.removeHistories()
    expectPlantedViolations(histories, size, report)
  },
}

function createCluster(report: Report): ChaosCluster | undefined {
  try {
    return new ChaosCluster(HOSTS)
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
  const wait = (ms: number): Promise<void> => sleep(Math.max(0, ms), undefined, { signal })
  await Promise.all(Array.from({ length: CLIENTS }, () => cluster.start()))
  const endAt = performance.now() + plan.durationMs
  await wait(Math.max(2000, plan.calmMs)) // a publisher that crashes before anyone has heard of it causes no gap
  for (const [kind, seconds] of plan.faults) {
    const clients = [...cluster.running]
    shuffle(clients, () => rng.next())
    report.progress(`${kind} for ${seconds} s: ${clients.map(({ host }) => `n${host}`).join(' ')}`)
    const undo = await inject(cluster, kind, clients, report)
    cluster.signalAll('SIGUSR2') // on the quiet topic, no later message reveals the loss of this one
    await wait(seconds * 1000)
    await undo()
    await wait(plan.calmMs)
  }
  for (const client of [...cluster.running]) {
    report.progress(`replacing n${client.host}`)
    await Promise.all([cluster.stop(client, 'SIGTERM'), cluster.start()])
    await wait(plan.calmMs / 2)
  }
  await wait(endAt - performance.now())
}

/** Applies a fault to the first client, or between the first two and the others. Returns a function that ends it. */
async function inject(
  cluster: ChaosCluster,
  kind: Fault[0],
  clients: readonly Client[],
  report: Report,
): Promise<() => void | Promise<void>> {
  const victim = clients[0] as Client
  if (kind === 'restart' || kind === 'crash') {
    await cluster.stop(victim, 'SIGKILL')
    return () => cluster.start(kind === 'restart' ? victim.host : undefined)
  }
  if (kind === 'pause') {
    victim.process.signal('SIGSTOP')
    return () => victim.process.signal('SIGCONT')
  }
  const [minority, majority] = [clients.slice(0, 2), clients.slice(2)]
  cluster.block(minority, majority)
  if (kind === 'partition') cluster.block(majority, minority)
  return () => report.expect(cluster.heal() > 0, `a ${kind} dropped no packet`)
}

/** Ends the publishing, and waits until the last messages have arrived or the time is up. */
async function settle(
  cluster: ChaosCluster,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<{ histories: History[]; verdict: Verdict }> {
  cluster.signalAll('SIGINT')
  for (const endAt = performance.now() + timeoutMs; ; ) {
    await sleep(1000, undefined, { signal })
    cluster.assertRunning()
    const isLast = performance.now() >= endAt
    const histories = cluster.histories()
    const verdict = checkHistories(histories, DEADLINE_MS)
    const hasFinished =
      histories.filter((history) => history.some(({ type }) => type === 'finished')).length === CLIENTS
    if (isLast && !hasFinished) throw new Error(`publish() still hangs; the histories are in ${cluster.folder}`)
    if (isLast || (hasFinished && verdict.violations.length === 0)) return { histories, verdict }
  }
}

function reportVerdict({ violations, deliveries, gaps, owed }: Verdict, size: CheckSize, report: Report): void {
  const share = owed.delivered / Object.values(owed).reduce((sum, count) => sum + count)
  report.figure('deliveries', deliveries)
  for (const kind of ['exact', 'inexact', 'unconfirmed'] as const) {
    report.figure(`${kind} gaps`, `${gaps[kind]}, in place of ${owed[kind]} deliveries`)
  }
  report.figure('delivered rather than reported as a gap', 100 * share, '%')
  report.figure('violations', violations.length)
  for (const { kind, message } of violations.slice(0, 20)) report.expect(false, `${kind}: ${message}`)
  report.expect(share >= MIN_DELIVERED_SHARE, 'too many messages were replaced by gaps')
  if (size === 'full')
    report.expect(owed.exact > 0 && gaps.unconfirmed > 0, 'the faults did not cause both kinds of gap')
}

/** Shows that the checker would have noticed, by damaging the real histories. */
function expectPlantedViolations(histories: readonly History[], size: CheckSize, report: Report): void {
  const finds = (kind: Violation['kind'], damaged: readonly History[]): boolean =>
    checkHistories(damaged, DEADLINE_MS).violations.some((violation) => violation.kind === kind)
  const publisher = histories.length - 1 // it started last, so all that finished were owed each of its messages
  const history = histories[publisher - 1] as History
  const positions = history.flatMap((entry, position) =>
    entry.type === 'delivered' && entry.stream === 'ordered' && entry.publisher === publisher ? position : [],
  )
  const [first = 0, second = 0] = positions.slice(-2)
  for (const [kind, plant] of PLANTED) {
    const damaged = histories.with(publisher - 1, plant(history, first, second))
    report.expect(finds(kind, damaged), `the checker missed a planted ${kind}`)
  }
  if (size === 'small') return
  const withoutGaps = histories.map((entries) => entries.filter(({ type }) => type !== 'gap'))
  report.expect(finds('loss', withoutGaps), 'the checker found no loss after all gaps were removed')
}
