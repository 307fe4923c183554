import type { CrashStats } from './sim/measure-crashes.ts'
import type { SimStats } from './sim/measure-sim.ts'
import { measureWheel, type WheelStats } from './sim/measure-wheel.ts'
import { CRASHES, crashCase, simCase, simPlan } from './sim/cases.ts'

/**
 * `npm run bench -- sim [--json]`: measures the simulator with full SWIM nodes, idle and during crashes, and compares
 * its event queue with `std::priority_queue`. All times are CPU times. The crash case takes almost an hour;
 * `--no-crashes` skips it.
 */
const CASES = [
  simPlan('pings', 1000, 1, 300_000),
  simPlan('pings', 10_000, 1, 60_000),
  simPlan('pings', 100_000, 1, 5000),
  simPlan('swim', 1000, 1000, 60_000),
  simPlan('swim', 10_000, 10_000, 20_000),
  simPlan('swim', 100_000, 100_000, 5000),
  simPlan('swim', 100_000, 100, 5000),
]
const WHEELS = [
  { pending: 10_000, operations: 2_000_000, rounds: 5 },
  { pending: 1_000_000, operations: 2_000_000, rounds: 5 },
]

const cases: SimStats[] = []
for (const plan of CASES) cases.push(await simCase(plan, { progress }))
const wheel = WHEELS.map(({ pending, operations, rounds }) => measureWheel(pending, operations, rounds))
const crashes = process.argv.includes('--no-crashes') ? undefined : await crashCase(CRASHES, { progress })
if (process.argv.includes('--json')) process.stdout.write(`${JSON.stringify({ cases, wheel, crashes })}\n`)
else {
  const lines = [...cases.map(simLine), ...wheel.map(wheelLine), ...(crashes === undefined ? [] : [crashLine(crashes)])]
  process.stdout.write(`${lines.join('\n')}\n`)
}
if (wheel.some(({ isSameOrder }) => !isSameOrder)) {
  process.stderr.write('the queues dequeued their entries in different orders\n')
  process.exitCode = 1
}

function progress(text: string): void {
  process.stderr.write(`${text}\n`)
}

function simLine(figures: SimStats): string {
  const { layer, nodes, groupSize, eventsPerSecond, virtualSecondsPerSecond, bytesPerNode } = figures
  return (
    `${nodes} ${layer === 'swim' ? `SWIM nodes in groups of ${groupSize}` : 'ping-only nodes'}: ${Math.round(eventsPerSecond / 1000)} k events/s, ` +
    `${virtualSecondsPerSecond.toPrecision(3)} virtual s per s, ${(bytesPerNode / 1024).toFixed(1)} KiB per node`
  )
}

function wheelLine({ pending, wheelNs, priorityQueueNs, isSameOrder }: WheelStats): string {
  const comparison =
    priorityQueueNs === undefined
      ? 'no comparison (g++ is not installed)'
      : `std::priority_queue ${priorityQueueNs.toFixed(0)} ns (${(priorityQueueNs / wheelNs).toFixed(2)} times as long)`
  return `${pending} pending: wheel ${wheelNs.toFixed(0)} ns, ${comparison}${isSameOrder ? '' : ' – ORDER DIFFERS'}`
}

function crashLine(figures: CrashStats): string {
  const { nodes, crashes: victims, virtualMs, cpuSeconds, peakBytes, detectedByAll, falseDeaths, medianMs } = figures
  return (
    `${nodes} SWIM nodes of which ${victims} crash: ${virtualMs / 1000} virtual s in ${cpuSeconds.toFixed(0)} s, ` +
    `${(peakBytes / 2 ** 30).toFixed(1)} GiB peak; all survivors detected ${detectedByAll} after ${Math.round(medianMs)} ms (median), ` +
    `${falseDeaths} false deaths`
  )
}
