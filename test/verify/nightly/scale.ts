import { measureWheel } from '../../../bench/lab/sim/measure-wheel.ts'
import { simCase, simPlan } from '../../../bench/lab/sim/cases.ts'
import type { Check, Report } from '../check.ts'

const SIZES = [
  [1000, 60_000],
  [10_000, 20_000],
  [100_000, 5000],
] as const
/** The fastest round counts, because other load on the machine can only slow a run down. */
const ROUNDS = 5
const MAX_NODES = 100_000
/** The required speed at that size, in virtual seconds per CPU second. */
const MIN_SPEED = 0.75
const PENDING = [10_000, 1_000_000]
const QUEUE_OPERATIONS = 2_000_000

/** The speed of the simulator. */
export const check: Check = {
  name: 'scale',
  title: '10^5 SWIM nodes are simulated at close to real time, with an event queue that is faster than C++’s',
  async run(_size, report, signal) {
    await checkSpeed(report, signal)
    checkQueue(report)
  },
}

async function checkSpeed(report: Report, signal: AbortSignal): Promise<void> {
  for (const [nodes, virtualMs] of SIZES) {
    const all = []
    for (let round = 1; round <= ROUNDS; round++) {
      report.progress(`${nodes} SWIM nodes, round ${round} of ${ROUNDS}`)
      const plan = simPlan('swim', nodes, nodes, virtualMs)
      all.push(await simCase(plan, { progress: () => {}, signal }))
    }
    const [best] = all.toSorted((a, b) => b.virtualSecondsPerSecond - a.virtualSecondsPerSecond)
    if (best === undefined) continue
    report.figure(`${nodes} SWIM nodes`, best.virtualSecondsPerSecond, 'virtual s per CPU s')
    report.figure(`${nodes} SWIM nodes, events`, best.eventsPerSecond, 'per CPU s')
    const isFast = nodes !== MAX_NODES || best.virtualSecondsPerSecond >= MIN_SPEED
    report.expect(isFast, `${nodes} nodes are too slow: ${best.virtualSecondsPerSecond.toFixed(2)}`)
    report.expect(new Set(all.map(({ traceHash }) => traceHash)).size === 1, `${nodes} nodes: rounds differ`)
  }
}

function checkQueue(report: Report): void {
  for (const pending of PENDING) {
    report.progress(`event queue, ${pending} pending`)
    const { wheelNs, priorityQueueNs, isSameOrder } = measureWheel(pending, QUEUE_OPERATIONS, ROUNDS)
    report.figure(`event queue, ${pending} pending`, wheelNs, 'ns')
    report.expect(isSameOrder, `with ${pending} pending the queues return their entries in different orders`)
    if (priorityQueueNs === undefined) return report.skip('g++ is not installed')
    report.figure(`std::priority_queue, ${pending} pending`, priorityQueueNs, 'ns')
    report.expect(wheelNs < priorityQueueNs, `with ${pending} pending the wheel is slower than C++'s queue`)
  }
}
