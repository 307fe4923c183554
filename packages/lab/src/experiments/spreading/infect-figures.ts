import { infectAndDieCoverage, reachAllProbability } from '../../population/index.ts'
import type { Claim } from '../experiment.ts'

/** The citation for the infect-and-die experiments. */
export const INFECT_AND_DIE_SOURCE =
  'Kermarrec, Massoulié, Ganesh: Probabilistic reliable dissemination in large-scale systems, IEEE TPDS 14(3), 2003'
/** The cluster size in every run. */
export const INFECT_NODES = 1000
const COVERAGE_FANOUTS = [2, 3, 4, 5, 6]
const REACH_FANOUTS = [6, 7, 8, 9, 10, 12]
const LAST_HOPS: Readonly<Record<number, number>> = { 3: 10.6, 4: 8.25, 6: 6.1 }
/** The fan-out and loss rate of the run with message loss. */
export const LOSSY_INFECT = { fanout: 5, loss: 0.2 }
/** Every fan-out that a claim refers to. */
export const INFECT_FANOUTS: readonly number[] = [...new Set([...COVERAGE_FANOUTS, ...REACH_FANOUTS])]

/**
 * Tolerances for an experiment with few runs. Each tolerance is four standard errors. A claim uses this tolerance or
 * its default tolerance, whichever is larger.
 */
export interface InfectErrors {
  coverage(fanout: number): number
  all(fanout: number): number
  lastHop(fanout: number): number
}

const NO_ERRORS: InfectErrors = { coverage: () => 0, all: () => 0, lastHop: () => 0 }

/** Returns the claims about coverage and hop counts for each fan-out. */
export function infectAndDieClaims(errors: InfectErrors = NO_ERRORS): Claim[] {
  return [
    ...COVERAGE_FANOUTS.map((fanout) =>
      formulaClaim(
        `coverage-f${fanout}`,
        `f = ${fanout}: share of nodes reached, x = 1 - e^-fx`,
        infectAndDieCoverage(fanout),
        Math.max(0.002, errors.coverage(fanout)),
      ),
    ),
    ...REACH_FANOUTS.map((fanout) =>
      formulaClaim(
        `all-f${fanout}`,
        `f = ${fanout}: probability of reaching every node, e^(-n e^-f)`,
        reachAllProbability(INFECT_NODES, fanout),
        Math.max(0.03, errors.all(fanout)),
      ),
    ),
    ...Object.entries(LAST_HOPS).map(([fanout, hop]) =>
      lastHopClaim(fanout, hop, Math.max(0.15, errors.lastHop(Number(fanout)))),
    ),
    formulaClaim(
      'coverage-lossy',
      `f = ${LOSSY_INFECT.fanout} with ${100 * LOSSY_INFECT.loss} % of calls lost behaves like f = ${LOSSY_INFECT.fanout * (1 - LOSSY_INFECT.loss)}: share of nodes reached`,
      infectAndDieCoverage(LOSSY_INFECT.fanout * (1 - LOSSY_INFECT.loss)),
      Math.max(0.002, errors.coverage(LOSSY_INFECT.fanout * (1 - LOSSY_INFECT.loss))),
    ),
  ]
}

function formulaClaim(id: string, text: string, value: number, tolerance: number): Claim {
  const band = { min: value - tolerance, max: value + tolerance }
  return { id, text, measure: id, published: value, provenance: 'formula', band }
}

/**
 * @param tolerance - The margin around `hop`. It allows for sampling error and rounding, because `hop` comes from a
 *   pilot run.
 */
function lastHopClaim(fanout: string, hop: number, tolerance: number): Claim {
  const id = `last-hop-f${fanout}`
  const band = { min: hop - tolerance, max: hop + tolerance }
  return { id, text: `f = ${fanout}: last hop`, measure: id, published: hop, unit: 'hops', provenance: 'pilot', band }
}
