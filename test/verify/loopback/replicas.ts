import {
  type Recovery,
  type ReplicasPlan,
  type ReplicasResult,
  runReplicas,
} from '../../features/store/replicas/replicas.ts'
import { builtScript } from '../../support/project.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const PLANS: Readonly<Record<CheckSize, ReplicasPlan>> = {
  small: { nodes: 4, writesPerSecond: 200, writingMs: 4000, killed: 2, awayMs: 500, timeoutMs: 60_000 },
  full: { nodes: 9, writesPerSecond: 2000, writingMs: 30_000, killed: 3, awayMs: 5000, timeoutMs: 600_000 },
}
/**
 * The maximum ratio of bytes transferred to bytes missing. Concurrent writes and retries on slow machines add overhead.
 */
const MAX_OVERHEAD = 5

/** Replicas of a durable store converge after losing processes and a disk. */
export const check: Check = {
  name: 'replicas',
  title:
    'nine durable nodes at 2,000 writes/s, with three killed and one disk wiped, converge cheaply and lose nothing',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const result = await runReplicas(
      plan,
      builtScript('test/features/store/replicas/replica-process.js'),
      (text) => report.progress(text),
      signal,
    )
    reportResult(report, plan, result)
    for (const recovery of result.recoveries) reportRecovery(report, recovery, MAX_OVERHEAD)
  },
}

function reportResult(report: Report, plan: ReplicasPlan, result: ReplicasResult): void {
  report.figure('nodes', plan.nodes)
  report.figure('writes acknowledged', result.acknowledged)
  report.figure('writes per second', Math.round(result.writesPerSecond), `of ${plan.writesPerSecond} offered`)
  report.figure('records at the end', result.records)
  report.figure('converged after the last restart', result.sameAfterMs.restart / 1000, 's')
  report.figure('after the last write', result.sameAfterMs.write / 1000, 's')
  report.figure('byte-identical replicas', result.same)
  report.figure('acknowledged writes lost', result.lost.length)
  report.expect(result.same === plan.nodes, `${result.same} of ${plan.nodes} replicas are identical`)
  for (const label of result.lost.slice(0, 10)) report.expect(false, `${label} was acknowledged but lost`)
}

function reportRecovery(report: Report, { wasWiped, ms, fetched }: Recovery, maxOverhead: number): void {
  const { records, bytes, movedBytes } = fetched
  const name = wasWiped ? 'with a new disk' : 'with its disk'
  const ratio = Math.round((100 * movedBytes) / bytes) / 100
  report.figure(`restarted ${name}: caught up after`, ms / 1000, 's')
  report.figure('records missing', records)
  report.figure('bytes transferred', movedBytes, `${ratio} times the minimum`)
  report.expect(movedBytes <= maxOverhead * bytes, `${movedBytes} bytes were transferred for ${bytes} missing bytes`)
}
