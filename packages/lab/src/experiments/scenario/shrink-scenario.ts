import {
  type ShrinkCase,
  type ShrinkOptions,
  type ShrinkResult,
  type ShrinkRun,
  shrinkSteps,
} from '../../sim/shrink.ts'
import { ScenarioRun } from './scenario-run.ts'
import type { Scenario } from './scenario.ts'

/** The result of {@link shrinkScenario}. */
export interface ShrunkScenario {
  readonly scenario: Scenario
  readonly shrunk: ShrinkResult
}

/** The minimum cluster size after shrinking. The first three nodes are seeds, so they must stay. */
const MIN_NODES = 3

/**
 * Shrinks a failing scenario by removing faults, removing nodes and shortening faults.
 *
 * @param onRun - Called before each run with the number of runs so far.
 * @throws Error if the scenario does not violate the given property.
 */
export async function shrinkScenario(
  scenario: Scenario,
  fingerprint: string,
  onRun: (runs: number) => void = () => {},
): Promise<ShrunkScenario> {
  let runs = 0
  const minNodes = Math.max(MIN_NODES, ...[...scenario.events, ...scenario.actions].map(({ node }) => node + 1))
  const shrunk = await shrinkAsync(
    { nodes: scenario.nodes, schedule: scenario.faults },
    { fingerprint, ...(minNodes < scenario.nodes ? { minNodes } : {}) },
    async (candidate) => {
      onRun(runs++)
      const { sim, violation } = await (await ScenarioRun.start(smaller(scenario, candidate), 'hash', 0)).finish()
      return { fingerprint: violation?.fingerprint, traceHash: sim.traceHash }
    },
  )
  return { scenario: smaller(scenario, shrunk), shrunk }
}

/** Like `shrink()` from `hearsay/unstable`, for asynchronous runs. */
async function shrinkAsync(
  failing: ShrinkCase,
  options: Omit<ShrinkOptions, 'run'>,
  run: (candidate: ShrinkCase) => Promise<ShrinkRun>,
): Promise<ShrinkResult> {
  const steps = shrinkSteps(failing, options)
  let step = steps.next()
  while (step.done !== true) step = steps.next(await run(step.value))
  return step.value
}

function smaller(scenario: Scenario, { nodes, schedule }: ShrinkCase): Scenario {
  return { ...scenario, nodes, faults: schedule }
}
