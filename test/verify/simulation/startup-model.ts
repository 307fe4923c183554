import { setImmediate } from 'node:timers/promises'
import { FAULTS, runModel } from '../../simulation/startup/model.ts'
import type { Check } from '../check.ts'

const SEQUENCES = { small: 10_000, full: 100_000 }
/** A grace period below the pause tolerance, which must let a second cluster start. */
const PLANTED_GRACE_MS = 3500

/** Explores the state machine of start-up. See packages/hearsay/src/node/startup/README.md. */
export const check: Check = {
  name: 'startup-model',
  title:
    'with one fault within the pause tolerance, or within 30 s on two machines, no two clusters start, and every node becomes ready',
  async run(size, report, signal) {
    const counts = new Map(FAULTS.map((fault) => [fault, 0]))
    const violations: string[] = []
    let clusters = 0
    for (let seed = 1; seed <= SEQUENCES[size]; seed++) {
      const { fault, clustersStarted, violation } = runModel(seed)
      counts.set(fault, (counts.get(fault) ?? 0) + 1)
      clusters += clustersStarted
      if (violation !== undefined) violations.push(`seed ${seed}: ${violation}`)
      if (seed % 5000 > 0) continue
      report.progress(`${seed} sequences`)
      await setImmediate(undefined, { signal })
    }
    for (const [fault, count] of counts) report.figure(`sequences with the fault "${fault}"`, count)
    report.figure('clusters started', clusters)
    report.expect(violations.length === 0, `${violations.length} violations:\n${violations.slice(0, 5).join('\n')}`)
    const planted = Array.from({ length: 2000 }, (_, i) => runModel(i + 1, PLANTED_GRACE_MS).violation)
    const isFound = planted.some((violation) => violation?.includes('has started a cluster beside'))
    report.expect(isFound, `the model does not notice a grace period of ${PLANTED_GRACE_MS} ms`)
  },
}
