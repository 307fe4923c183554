import type { Check, CheckSize, Report } from '../../verify/check.ts'
import { reportTotals, seedCheck } from '../../verify/seed-check.ts'
import { replayedSeed } from '../../support/seed.ts'
import { CHECKERS } from './checkers.ts'
import { DAY, FAULT_KINDS, type Fault, HOUR, MINUTE, type Plan, planOf, SECOND } from './plan.ts'
import { PLANTED_BUGS } from './planted-bugs.ts'
import { type Outcome, runPlan } from './run.ts'
import { shrink } from './shrink.ts'
import { TUNABLES } from './tunables.ts'

/** The number of failing seeds to shrink. */
const MAX_SHRUNK = 2
/** The limits that some partition must fall between: suspicion, gossip to the dead, retention, intents and reaping. */
const LIMITS_MS = [0, 4 * SECOND, 30 * SECOND, MINUTE, 5 * MINUTE, 24 * HOUR, Number.POSITIVE_INFINITY]

/** The kinds of clusters that some run must have. */
const VARIANTS: Readonly<Record<string, (plan: Plan) => boolean>> = {
  'with a small MTU': ({ mtu }) => mtu !== undefined,
  'in strict mode': ({ isStrict }) => isStrict === true,
  'with regions': ({ regions }) => regions > 1,
  'with gauges': ({ hasGauges }) => hasGauges,
  'with more than 32 members': ({ nodes }) => nodes > 32,
  'with mixed settings': ({ hasMixedSettings }) => hasMixedSettings === true,
  'with extreme settings': ({ tunables }) => tunables !== undefined,
  'with a map': ({ map }) => map !== undefined,
  'with all features': ({ workload }) => workload === 'everything',
}

/** Returns the whole-node check with a number of seeds for its full size. */
export function wholeNodeCheck(name: string, fullSeeds: number): Check {
  const create = (size: CheckSize): Check =>
    seedCheck({
      name,
      title:
        'default nodes keep every documented guarantee under random faults, and each checker catches a planted bug',
      seeds: { small: 6, full: fullSeeds },
      isCheap: (seed) => isCheap(planOf(seed)),
      runSeed: (seed) => runPlan(planOf(seed)),
      worker: 'test/simulation/whole-node/seed-worker.js',
      async summarize(report, outcomes) {
        const failed = outcomes.filter(({ failure }) => failure !== undefined)
        for (const outcome of failed.slice(0, MAX_SHRUNK)) reportShrunk(report, await shrink(outcome))
        if (replayedSeed() !== undefined || size === 'small') return
        reportCoverage(report, outcomes)
        await catchPlantedBugs(report)
      },
    })
  return { ...create('small'), run: (size, report, signal) => create(size).run(size, report, signal) }
}

/** Returns whether a plan runs in a few seconds. */
export function isCheap({ nodes, faults, isStrict, workload }: Plan): boolean {
  const isLight = workload === 'messages' || workload === 'membership'
  const isBrief = ({ kind, durationMs, isFastForwarded }: Fault): boolean =>
    kind !== 'deploys' && durationMs < (isFastForwarded ? 40 * DAY : MINUTE)
  return nodes <= (isLight ? 5 : 3) && isStrict !== true && faults.every(isBrief)
}

function reportShrunk(report: Report, { plan, failure }: Outcome): void {
  const faults = plan.faults.map((fault) => JSON.stringify(fault)).join('\n')
  report.note(`seed ${plan.seed} also fails with ${plan.nodes} nodes and these faults:\n${faults}\n${failure}`)
}

/** Fails unless every kind of fault, every range of partition lengths and every kind of gap occurred. */
function reportCoverage(report: Report, outcomes: readonly Outcome[]): void {
  const expectSome = (name: string, { length }: readonly unknown[]): void => {
    report.figure(name, length)
    report.expect(length > 0, `no run had any ${name}, so this case was not tested`)
  }
  const applied = outcomes.flatMap((outcome) => outcome.applied)
  const ofKind = (kind: Fault['kind']): Fault[] => applied.filter((fault) => fault.kind === kind)
  for (const kind of FAULT_KINDS) expectSome(kind, ofKind(kind))
  for (const [i, fromMs] of LIMITS_MS.slice(0, -1).entries()) {
    const toMs = LIMITS_MS[i + 1] as number
    const inRange = ofKind('partition').filter(({ durationMs }) => durationMs >= fromMs && durationMs < toMs)
    expectSome(`partitions of ${fromMs / SECOND} to ${toMs / SECOND} s`, inRange)
  }
  expectSome(
    'day-long faults without fast-forwarding',
    applied.filter(({ durationMs, isFastForwarded }) => durationMs > 24 * HOUR && !isFastForwarded),
  )
  for (const [name, matches] of Object.entries(VARIANTS))
    expectSome(
      `runs ${name}`,
      outcomes.filter(({ plan }) => matches(plan)),
    )
  const varied = new Set(outcomes.flatMap(({ plan }) => Object.keys(plan.tunables ?? {})))
  report.figure('extreme settings', varied.size, `of ${Object.keys(TUNABLES).length}`)
  reportTotals(report, outcomes, {
    deliveries: 'deliveries',
    lostGaps: 'lost gaps',
    unconfirmedGaps: 'unconfirmed gaps',
    slowGaps: 'slow gaps',
    writes: 'writes to stores and CRDTs',
    excusedWrites: 'writes that may have lost their only copy',
    quarantinedWrites: 'quarantined writes',
    unconfirmedLeaves: 'leaves with unconfirmed state',
    soldUnits: 'sold units',
    fetches: 'fetched payloads',
    ringAnswers: 'answered ring requests',
    ringErrors: 'rejected ring requests',
    handoffs: 'keys handed over',
    singletonRuns: 'runs of a singleton',
    cacheReads: 'cache reads',
    nestedRequests: 'nested ring requests',
    nestedReads: 'nested cache reads',
    acknowledgedMail: 'acknowledged mail',
    virtualDays: 'virtual days',
  })
  for (const { name, withinMs } of CHECKERS) {
    if (withinMs === undefined) continue
    const worstMs = Math.max(...outcomes.map(({ recoveryMs }) => recoveryMs[name] ?? 0))
    report.figure(`${name}, worst`, worstMs / SECOND, `of ${withinMs / SECOND} virtual s`)
  }
}

async function catchPlantedBugs(report: Report): Promise<void> {
  for (const plan of new Set(PLANTED_BUGS.map((bug) => bug.plan))) {
    const { failure } = await runPlan(plan)
    report.expect(failure === undefined, `the run for a planted bug fails without the bug: ${failure}`)
  }
  const caught = new Set<string>()
  for (const bug of PLANTED_BUGS) {
    const isCaught = (await runPlan(bug.plan, bug)).violations.some(({ checker }) => checker === bug.checker)
    report.expect(isCaught, `the checker "${bug.checker}" missed a planted bug`)
    if (isCaught) caught.add(bug.checker)
  }
  for (const { name } of CHECKERS) report.expect(caught.has(name), `the checker "${name}" caught no planted bug`)
  report.figure('planted bugs', PLANTED_BUGS.length)
  report.figure('checkers that caught their planted bug', caught.size, `of ${CHECKERS.length}`)
}
