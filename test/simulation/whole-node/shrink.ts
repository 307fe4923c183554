import { ddmin } from '../../../packages/lab/src/sim/ddmin.ts'
import type { Sabotage } from './cluster.ts'
import type { Fault } from './plan.ts'
import { type Outcome, runPlan } from './run.ts'

/** Removes the faults, the nodes and the extreme settings that a failed run does not need to violate the same guarantee. */
export async function shrink(failed: Outcome, sabotage: Sabotage = {}): Promise<Outcome> {
  const checker = failed.violations[0]?.checker
  let smallest = failed
  const stillFails = async (change: Partial<Outcome['plan']>): Promise<boolean> => {
    const outcome = await runPlan({ ...smallest.plan, ...change }, sabotage)
    const isSame = outcome.violations.some((violation) => violation.checker === checker)
    if (isSame) smallest = outcome
    return isSame
  }
  const steps = ddmin<Fault, readonly Fault[], boolean>(failed.plan.faults, function* (faults) {
    return yield faults
  })
  for (let step = steps.next(); step.done !== true; ) step = steps.next(await stillFails({ faults: step.value }))
  for (const nodes of [3, 4, 6, 10]) if (nodes < smallest.nodes) await stillFails({ nodes })
  for (const name of Object.keys(failed.plan.tunables ?? {})) {
    const { [name]: _, ...tunables } = smallest.plan.tunables ?? {}
    await stillFails({ tunables })
  }
  return smallest
}
