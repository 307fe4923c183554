import { shrink, type ShrinkCase, type ShrinkResult } from 'hearsay/sim'
import type { Scenario } from './scenario.ts'
import { ScenarioRun } from './scenario-run.ts'

/** The result of {@link shrinkScenario}. */
export interface ShrunkScenario {
  readonly scenario: Scenario
  readonly shrunk: ShrinkResult
}

/** The first three nodes are the seeds. */
const MIN_NODES = 3

/**
 * Minimizes a failing scenario: fewer faults, fewer nodes and shorter faults.
 *
 * @param onRun - Called before each run with the number of runs so far.
 * @throws Error if the scenario does not violate the given property.
 */
export function shrinkScenario(
  scenario: Scenario,
  fingerprint: string,
  onRun: (runs: number) => void = () => {},
): ShrunkScenario {
  let runs = 0
  const minNodes = Math.max(MIN_NODES, ...scenario.events.map(({ node }) => node + 1))
  const shrunk = shrink(
    { nodes: scenario.nodes, schedule: scenario.faults },
    {
      fingerprint,
      run: (candidate) => {
        onRun(runs++)
        const { sim, violation } = new ScenarioRun(smaller(scenario, candidate), 'hash').finish()
        return { fingerprint: violation?.fingerprint, traceHash: sim.traceHash }
      },
      ...(minNodes < scenario.nodes ? { minNodes } : {}),
    },
  )
  return { scenario: smaller(scenario, shrunk), shrunk }
}

function smaller(scenario: Scenario, { nodes, schedule }: ShrinkCase): Scenario {
  return { ...scenario, nodes, faults: schedule }
}
