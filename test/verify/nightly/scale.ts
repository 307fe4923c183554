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
/**
 * How much more an event may cost in a larger cluster than in the smallest one. Cache misses stay below this ratio. A
 * scan of the member list in each exchange does not.
 */
const MAX_SLOWDOWN = 2
/** The numbers of pending entries, each with the maximum ratio of the wheel's time to C++'s. */
const QUEUES = [
  [10_000, 1.5],
  [1_000_000, 1],
] as const
const QUEUE_OPERATIONS = 2_000_000

/** The speed of the simulator. */
export const check: Check = {
  name: 'scale',
  title:
    'an event costs about as much among 10^5 SWIM nodes as among 10^3, and a large event queue is faster than C++’s',
  async run(_size, report, signal) {
    await checkSpeed(report, signal)
    checkQueue(report)
  },
}

async function checkSpeed(report: Report, signal: AbortSignal): Promise<void> {
  let smallest: number | undefined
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
    smallest ??= best.eventsPerSecond
    const slowdown = smallest / best.eventsPerSecond
    report.target(slowdown <= MAX_SLOWDOWN, `among ${nodes} nodes, an event costs ${slowdown.toFixed(2)} times as much`)
    report.expect(new Set(all.map(({ traceHash }) => traceHash)).size === 1, `${nodes} nodes: rounds differ`)
  }
}

function checkQueue(report: Report): void {
  for (const [pending, limit] of QUEUES) {
    report.progress(`event queue, ${pending} pending`)
    const { wheelNs, priorityQueueNs, isSameOrder } = measureWheel(pending, QUEUE_OPERATIONS, ROUNDS)
    report.figure(`event queue, ${pending} pending`, wheelNs, 'ns')
    report.expect(isSameOrder, `with ${pending} pending the queues return their entries in different orders`)
    if (priorityQueueNs === undefined) return report.skip('g++ is not installed')
    report.figure(`std::priority_queue, ${pending} pending`, priorityQueueNs, 'ns')
    const ratio = wheelNs / priorityQueueNs
    report.target(ratio <= limit, `with ${pending} pending the wheel takes ${ratio.toFixed(2)} times as long as C++`)
  }
}
