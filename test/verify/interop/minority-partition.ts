import {
  type MinorityNodeResult,
  type MinorityPartitionPlan,
  runMinorityPartition,
} from '../../features/partition/minority/minority-partition.ts'
import { builtScript } from '../../support/project.ts'
import { TwoSwitches } from '../../support/two-switches.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const PLANS: Readonly<Record<CheckSize, MinorityPartitionPlan>> = {
  small: { majority: 3, minority: 2, partitionMs: 0, timeoutMs: 120_000 },
  full: { majority: 3, minority: 2, partitionMs: 20_000, timeoutMs: 300_000 },
}
/** The guide promises that writes are rejected after 12 seconds. The rest is for a busy machine. */
const MAX_REJECTION_MS = 20_000

/** Nodes on the minority side of a real network partition reject writes until it heals. */
export const check: Check = {
  name: 'minority-partition',
  title: 'two of five nodes, partitioned by the kernel, reject writes within 20 seconds and accept them after healing',
  smallTimeoutMs: 240_000,
  async run(size, report, signal) {
    const plan = PLANS[size]
    const network = createNetwork(plan, report)
    if (network === undefined) return
    const progress = (text: string): void => report.progress(text)
    try {
      const nodes = await runMinorityPartition(
        plan,
        network,
        builtScript('test/features/partition/minority/writer-process.js'),
        progress,
        signal,
      )
      for (const node of nodes) reportNode(report, node)
    } finally {
      network.close()
    }
  },
}

function createNetwork({ majority, minority }: MinorityPartitionPlan, report: Report): TwoSwitches | undefined {
  try {
    return new TwoSwitches(majority, minority)
  } catch (error) {
    report.skip(`cannot create network namespaces (requires Linux, root and iproute2): ${String(error)}`)
    return undefined
  }
}

function reportNode(report: Report, node: MinorityNodeResult): void {
  const { name, code, rejectedAfterMs, detectedAfterMs, acceptedAfterMs, fetched } = node
  const { phases, isComplete } = node.report
  report.figure(`${name}: declared the majority dead after`, detectedAfterMs / 1000, 's')
  report.figure(`${name}: rejected writes after`, rejectedAfterMs / 1000, 's')
  report.figure(`${name}: accepted writes again after`, acceptedAfterMs / 1000, 's')
  report.figure(`${name}: records fetched`, fetched)
  report.note(`${name}: ${JSON.stringify(node.report)}`)
  report.expect(code === 'ERR_NO_QUORUM', `${name} rejected writes with ${code}`)
  const isSoon = rejectedAfterMs <= MAX_REJECTION_MS
  report.expect(isSoon, `${name} accepted writes for ${rejectedAfterMs} ms; detection took ${detectedAfterMs} ms`)
  report.expect(isComplete && phases.length > 0, `${name}: healing did not complete`)
  report.expect(fetched > 0, `${name} fetched none of the writes made during the partition`)
}
