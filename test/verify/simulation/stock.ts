import { BoundedCounter } from '../../../packages/hearsay/src/features/crdt/protocol/types/bounded-counter.ts'
import { Stock } from '../../../packages/hearsay/src/features/crdt/protocol/types/stock.ts'
import { replayedSeed } from '../../support/seed.ts'
import { runDeploySeed } from '../../features/crdt/run-deploy-seed.ts'
import { runSaleSeed, type SaleOutcome, type SaleType } from '../../features/crdt/run-sale-seed.ts'
import { HoardingCounter, UnsafeCounter } from '../../features/crdt/unsafe-counter.ts'
import type { Check, Report } from '../check.ts'
import { seedCheck, sum, reportTotals } from '../seed-check.ts'

/** The outcome of a sale, with the units that the same sale loses when dead nodes' shares are not inherited. */
interface SaleComparison extends SaleOutcome {
  readonly lost: number
}

const seeds = seedCheck({
  name: 'stock',
  title: 'a stock is never oversold, survives deploys in full, and the shares of dead nodes are sold by the survivors',
  seeds: { small: 2, full: 8 },
  runSeed(seed): SaleComparison {
    const kept = runSaleSeed(seed, BoundedCounter)
    const outcome = runSaleSeed(seed, Stock)
    return { ...outcome, lost: kept.unsold, failure: outcome.failure ?? kept.failure }
  },
  summarize(report, outcomes) {
    reportTotals(report, outcomes, {
      requested: 'requested',
      sold: 'sold',
      lost: 'lost with dead nodes without inheritance',
    })
    const lost = sum(outcomes, 'lost')
    const unsold = sum(outcomes, 'unsold')
    report.figure('sales lost with a Stock', unsold)
    report.expect(
      unsold < lost || outcomes.length === 1,
      `${unsold} units were lost with inheritance, and ${lost} without`,
    )
  },
})

/** Units lost with dead nodes can mask units sold twice, so the faulty counter runs with several seeds. */
const UNSAFE_COUNTER_SEEDS = [1, 2, 3, 4, 5, 6, 7, 8]

const deploys = seedCheck({
  name: 'stock',
  title: 'all stock is sold after graceful deploys, and none is oversold if nodes also crash',
  seeds: { small: 4, full: 40 },
  runSeed: (seed) =>
    runDeploySeed(seed, seed % 3 === 0 ? BoundedCounter : Stock, { steps: 12, hasFaults: seed % 4 === 0 }),
  summarize: (report, outcomes) => reportTotals(report, outcomes, { leaves: 'leaves', sold: 'sold' }),
})

/** Flash sales and deploys, in virtual time. */
export const check: Check = {
  ...seeds,
  async run(size, report, signal) {
    await seeds.run(size, report, signal)
    await deploys.run(size, withPrefix('deploys', report), signal)
    if (replayedSeed() !== undefined || size === 'small') return
    const isCaught = UNSAFE_COUNTER_SEEDS.some((seed) => runSaleSeed(seed, UnsafeCounter).failure !== undefined)
    report.expect(isCaught, 'the check did not catch a counter that inherits from live nodes')
    const hoarding = await catchesInDeploys(HoardingCounter, false)
    report.expect(hoarding, 'the deploys did not catch a counter that leaves with its rights')
    const unsafe = await catchesInDeploys(UnsafeCounter, true)
    report.expect(unsafe, 'the deploys did not catch a counter that inherits from live nodes')
    sellMillion(report)
  },
}

async function catchesInDeploys(type: SaleType, hasFaults: boolean): Promise<boolean> {
  for (const seed of UNSAFE_COUNTER_SEEDS)
    if ((await runDeploySeed(seed, type, { steps: 12, hasFaults })).failure !== undefined) return true
  return false
}

function withPrefix(prefix: string, report: Report): Report {
  return {
    figure: (name, value, unit) => report.figure(`${prefix}, ${name}`, value, unit),
    note: (text) => report.note(`${prefix}: ${text}`),
    expect: (condition, message) => report.expect(condition, `${prefix}: ${message}`),
    target: (condition, message) => report.target(condition, `${prefix}: ${message}`),
    progress: (text) => report.progress(`${prefix}: ${text}`),
    skip: (reason) => report.skip(reason),
  }
}

function sellMillion(report: Report): void {
  report.progress('a million customers')
  const { requested, sold, unsold, failure } = runSaleSeed(1, Stock, { nodes: 20, customers: 1_000_000 })
  report.figure('large sale, requested', requested)
  report.figure('large sale, sold', sold)
  report.figure('large sale, lost', unsold)
  report.expect(
    failure === undefined && requested >= 1_000_000,
    `large sale: ${failure ?? `only ${requested} items were requested`}`,
  )
}
