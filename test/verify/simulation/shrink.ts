import { planOf } from '../../simulation/whole-node/plan.ts'
import { NO_REFUTATION } from '../../simulation/whole-node/planted-bugs.ts'
import { runPlan } from '../../simulation/whole-node/run.ts'
import { shrink } from '../../simulation/whole-node/shrink.ts'
import type { Check } from '../check.ts'

const SIZES = { small: { failing: 1, maxNodes: 5 }, full: { failing: 2, maxNodes: 7 } }
const MAX_FAULTS = 3
const MAX_SEEDS = 1000

/** The shrinker reduces the failures of a deliberate bug to the faults that cause them. */
export const check: Check = {
  name: 'shrink',
  title: `runs that fail with refutation disabled shrink to at most ${MAX_FAULTS} faults, and replay from their plan`,
  smallTimeoutMs: 400_000,
  async run(size, report, signal) {
    const { failing, maxNodes } = SIZES[size]
    let found = 0
    for (let seed = 1; seed <= MAX_SEEDS && found < failing; seed++) {
      signal.throwIfAborted()
      const plan = planOf(seed)
      if (plan.workload !== 'membership' || plan.nodes > maxNodes || plan.faults.length <= MAX_FAULTS) continue
      const outcome = await runPlan(plan, NO_REFUTATION)
      if (outcome.failure === undefined) continue
      found++
      const shrunk = await shrink(outcome, NO_REFUTATION)
      const left = shrunk.plan.faults.length
      report.figure(`seed ${seed}`, `${plan.faults.length} to ${left} faults, ${plan.nodes} to ${shrunk.nodes} nodes`)
      report.expect(left <= MAX_FAULTS, `seed ${seed} still has ${left} faults`)
      const again = await runPlan(JSON.parse(JSON.stringify(shrunk.plan)) as typeof plan, NO_REFUTATION)
      const isSame = again.failure === shrunk.failure && again.traceHash === shrunk.traceHash
      report.expect(isSame, `the shrunk plan of seed ${seed} did not reproduce the failure`)
    }
    report.expect(found === failing, `only ${found} of ${failing} failing seeds among ${MAX_SEEDS}`)
  },
}
