import { expect, it } from 'vitest'
import { isCheap } from './check.ts'
import { planOf } from './plan.ts'
import { runPlan } from './run.ts'

/** The first cheap plan of each workload, after the seeds that the check `whole-node` runs. */
const plans = Array.from({ length: 1000 }, (_, index) => planOf(301 + index))
  .filter(isCheap)
  .filter(({ workload }, index, all) => all.findIndex((plan) => plan.workload === workload) === index)

it.each(plans)('keeps every guarantee with seed $seed, whose workload is $workload', async (plan) => {
  expect((await runPlan(plan)).failure, `HEARSAY_SEED=${plan.seed} npm run verify -- whole-node`).toBeUndefined()
})
