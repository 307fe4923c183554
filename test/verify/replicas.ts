import { type Recovery, type ReplicasPlan, type ReplicasResult, runReplicas } from '../replicas/replicas.ts'
import { withCompiled } from '../support/compiled-script.ts'
import type { Check, CheckSize, Report } from './check.ts'

const PLANS: Readonly<Record<CheckSize, ReplicasPlan>> = {
  small: { nodes: 4, writesPerSecond: 200, writingMs: 4000, killed: 2, awayMs: 500, limitMs: 60_000 },
  full: { nodes: 9, writesPerSecond: 2000, writingMs: 30_000, killed: 3, awayMs: 5000, limitMs: 600_000 },
}
/** What is moved to get back what is missing, against the least. While all go on writing, much comes as news too; slow machines ask twice. */
const MAX_OVERHEAD = 5

/** Copies of a durable store that lose processes and a disk, and are the same in the end. */
export const replicasCheck: Check = {
  name: 'replicas',
  title: '9 durable nodes at 2,000 writes/s, 3 killed and one disk wiped: all equal soon, at little cost, nothing lost',
  smallLimitMs: 120_000,
  async run(size, report, signal) {
    const plan = PLANS[size]
    const result = await withCompiled('test/replicas/replica-process.js', signal, (script) =>
      runReplicas(plan, script, (text) => report.progress(text), signal),
    )
    tell(report, plan, result)
    for (const recovery of result.recoveries) tellRecovery(report, recovery, MAX_OVERHEAD)
  },
}

function tell(report: Report, plan: ReplicasPlan, result: ReplicasResult): void {
  report.figure('nodes', plan.nodes)
  report.figure('writes acknowledged', result.acknowledged)
  report.figure('in a second', Math.round(result.writesPerSecond), `of ${plan.writesPerSecond} offered`)
  report.figure('records in the end', result.records)
  report.figure('all the same after the last restart', result.sameAfterMs.restart / 1000, 's')
  report.figure('after the last write', result.sameAfterMs.write / 1000, 's')
  report.figure('copies that are the same, byte for byte', result.same)
  report.figure('acknowledged writes that are lost', result.lost.length)
  report.expect(result.same === plan.nodes, `${result.same} of ${plan.nodes} copies are the same`)
  for (const what of result.lost.slice(0, 10)) report.expect(false, `${what} was acknowledged, and is lost`)
}

function tellRecovery(report: Report, { wasWiped, ms, fetched }: Recovery, most: number): void {
  const { records, bytes, movedBytes } = fetched
  const name = wasWiped ? 'with a new disk' : 'with its disk'
  const ratio = Math.round((100 * movedBytes) / bytes) / 100
  report.figure(`killed, and back ${name}: had what others had after`, ms / 1000, 's')
  report.figure('records that it lacked', records)
  report.figure('bytes moved for that', movedBytes, `${ratio} times the least`)
  report.expect(movedBytes <= most * bytes, `${movedBytes} bytes were moved for ${bytes} that were missing`)
}
