import { setTimeout as sleep } from 'node:timers/promises'

const MAX_UTILIZATION = 0.4
const MAX_SLOWDOWN = 10

/** Waits for `ms`, and longer while the event loop is busy, so that a workload does not swamp a loaded machine. */
export async function pace(ms: number): Promise<void> {
  const start = performance.eventLoopUtilization()
  for (let waits = 0; waits < MAX_SLOWDOWN; waits++) {
    await sleep(ms)
    if (performance.eventLoopUtilization(start).utilization < MAX_UTILIZATION) return
  }
}
