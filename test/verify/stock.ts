import { BoundedCounter, Stock } from '../../packages/hearsay/src/protocols/state/index.ts'
import { replayedSeed } from '../support/seed.ts'
import { HastyCounter } from '../values/hasty-counter.ts'
import { runSaleSeed, type SaleOutcome } from '../values/run-sale-seed.ts'
import type { Check, Report } from './check.ts'
import { seedCheck, sum, tellTried } from './seed-check.ts'

/** A sale, and how the same one ends if nobody inherits. */
interface Compared extends SaleOutcome {
  readonly lost: number
}

const seeds = seedCheck({
  name: 'stock',
  title: 'a stock that is sold in three partitions is never oversold, and what dead nodes had left is sold by others',
  seeds: { small: 2, full: 20 },
  runSeed(seed): Compared {
    const kept = runSaleSeed(seed, BoundedCounter)
    const outcome = runSaleSeed(seed, Stock)
    return { ...outcome, lost: kept.unsold, failure: outcome.failure ?? kept.failure }
  },
  tell(report, outcomes) {
    tellTried(report, outcomes, { wanted: 'wanted', sold: 'sold', lost: 'lost with dead nodes if nobody inherits' })
    const [lost, unsold] = [sum(outcomes, 'lost'), sum(outcomes, 'unsold')]
    report.figure('lost with a Stock', unsold)
    report.expect(unsold < lost || outcomes.length === 1, `${unsold} were lost, and ${lost} if nobody inherits`)
  },
})

/** What is lost with dead nodes may hide what is sold twice, so one seed is not enough. */
const HASTY_SEEDS = [1, 2, 3, 4, 5, 6, 7, 8]

/** Flash sales, in virtual time. */
export const stockCheck: Check = {
  ...seeds,
  async run(size, report, signal) {
    await seeds.run(size, report, signal)
    if (replayedSeed() !== undefined) return
    const isCaught = HASTY_SEEDS.some((seed) => runSaleSeed(seed, HastyCounter).failure !== undefined)
    report.expect(isCaught, 'nodes inherited from living ones, and nothing was oversold: is that checked?')
    if (size === 'full') sellMillion(report)
  },
}

function sellMillion(report: Report): void {
  report.progress('a million customers')
  const { wanted, sold, unsold, failure } = runSaleSeed(1, Stock, { nodes: 20, customers: 1_000_000 })
  report.figure('large sale, wanted', wanted)
  report.figure('large sale, sold', sold)
  report.figure('large sale, lost', unsold)
  report.expect(failure === undefined && wanted >= 1_000_000, `large sale: ${failure ?? `only ${wanted} were wanted`}`)
}
