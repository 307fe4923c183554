import { measureEngine, measureReference } from '../../../bench/lab/population/measure-population.ts'
import { binomialAgreement, hugeBinomialAgreement } from '../../simulation/agreement/compare-binomials.ts'
import {
  allInformed,
  compareEngines,
  type Comparison,
  severalBlocks,
  stopRules,
} from '../../simulation/agreement/compare-engines.ts'
import { odeAgreement } from '../../simulation/agreement/compare-ode.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const SEED = 20_260_101
const COMPARISONS: Readonly<Record<CheckSize, readonly Comparison[]>> = {
  small: [...allInformed(1000, 150), ...severalBlocks(300_000, 60), ...stopRules(1000, 150)],
  full: [
    ...allInformed(1000, 3000),
    ...allInformed(10_000, 500),
    ...severalBlocks(300_000, 1500),
    ...stopRules(1000, 3000),
    ...stopRules(10_000, 500),
  ],
}
const DRAWS = { small: 20_000, full: 1_000_000 }
const ODE_RUNS = { small: 5, full: 40 }
/**
 * As a fraction of the population. Runs of 10^5 nodes vary by about 0.003, and a step size of 0.01 adds as much again.
 */
const ODE_LIMIT = 0.008
const BLOCK_NODES = 1e8
const COUNT_NODES = 1e12
const REFERENCE_LIMIT = 1.2
const MAX_COUNT_MS = 1000

/** Compares the population engines with each other, with the differential equations and with C++. */
export const check: Check = {
  name: 'population',
  title:
    'three engines and the differential equations agree; 10^8 nodes run at the speed of C++, and 10^12 in under a second',
  async run(size, report, signal) {
    await checkAgreement(size, report, signal)
    checkOde(size, report)
    if (size === 'full') await checkSpeed(report, signal)
  },
}

async function checkAgreement(size: CheckSize, report: Report, signal: AbortSignal): Promise<void> {
  const all = [...binomialAgreement(DRAWS[size], SEED), ...hugeBinomialAgreement(DRAWS[size] / 10, SEED)]
  for (const comparison of COMPARISONS[size]) {
    report.progress(`${comparison.engines.join(' and ')} on ${JSON.stringify(comparison.plan)}`)
    await new Promise((resolve) => setImmediate(resolve))
    signal.throwIfAborted()
    all.push(...compareEngines(comparison, SEED))
  }
  report.figure('distributions compared', all.length)
  report.figure('max distance', Math.max(...all.map(({ distance }) => distance)), '× the critical value (p = 10^-4)')
  for (const { label, distance } of all) {
    report.expect(distance <= 1, `${label}: the distance is ${distance.toFixed(2)} times the critical value`)
  }
}

function checkOde(size: CheckSize, report: Report): void {
  report.progress('differential equations')
  const all = odeAgreement(ODE_RUNS[size], SEED)
  const differences = all.map(({ predicted, measured }) => Math.abs(predicted - measured))
  report.figure('differential equations, max difference', Math.max(...differences), 'of the population')
  all.forEach(({ label, predicted, measured }, i) => {
    report.expect(
      (differences[i] as number) <= ODE_LIMIT,
      `${label}: ${predicted.toFixed(4)} predicted, ${measured.toFixed(4)}`,
    )
  })
}

async function checkSpeed(report: Report, signal: AbortSignal): Promise<void> {
  report.progress('10^12 nodes by counts')
  const counts = measureEngine({ nodes: COUNT_NODES, mode: 'push-pull', seed: SEED }, 'counts', 5)
  report.figure('10^12 nodes push-pull by counts', counts.cpuMs, 'ms CPU')
  report.target(counts.cpuMs < MAX_COUNT_MS, `10^12 nodes took ${counts.cpuMs.toFixed(0)} ms CPU`)
  report.progress('10^8 nodes by blocks')
  const blocks = measureEngine({ nodes: BLOCK_NODES, mode: 'push-pull', seed: SEED }, 'blocks', 7)
  report.figure('10^8 nodes push-pull by blocks', blocks.cpuMs, 'ms CPU')
  report.figure('per node and round', blocks.nsPerNodeRound, 'ns')
  report.progress('10^8 nodes by C++')
  const reference = await measureReference(BLOCK_NODES, 7, signal)
  if (reference === undefined) return report.note('g++ is not installed, so the comparison with C++ was skipped')
  const ratio = blocks.nsPerNodeRound / reference.portable.nsPerNodeRound
  report.figure('C++ -O3, per node and round', reference.portable.nsPerNodeRound, 'ns')
  report.figure('C++ -O3 -march=native', reference.native.nsPerNodeRound, 'ns')
  report.figure('hearsay / C++ -O3', ratio, `(at most ${REFERENCE_LIMIT})`)
  report.figure('hearsay / C++ -O3 -march=native', blocks.nsPerNodeRound / reference.native.nsPerNodeRound)
  report.target(ratio <= REFERENCE_LIMIT, `10^8 nodes cost ${ratio.toFixed(2)} times what they cost in C++`)
}
