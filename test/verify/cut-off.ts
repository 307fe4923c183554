import { type CutOffNode, type CutOffPlan, runCutOff } from '../cut-off/cut-off.ts'
import { withCompiled } from '../support/compiled-script.ts'
import { TwoSwitches } from '../support/two-switches.ts'
import type { Check, CheckSize, Report } from './check.ts'

const PLANS: Readonly<Record<CheckSize, CutOffPlan>> = {
  small: { majority: 3, minority: 2, cutMs: 0, limitMs: 120_000 },
  full: { majority: 3, minority: 2, cutMs: 20_000, limitMs: 300_000 },
}
/** Writes are refused within so many times of what it takes to find the others dead. */
const MAX_DETECTIONS = 2

/** Who is cut off by the kernel takes no writes, until the network is whole. */
export const cutOffCheck: Check = {
  name: 'cut-off',
  title:
    'two of five nodes, cut off by the kernel, refuse writes within 2 detection times, and take them once it heals',
  smallLimitMs: 240_000,
  async run(size, report, signal) {
    const plan = PLANS[size]
    const network = networkOf(plan, report)
    if (network === undefined) return
    const progress = (text: string): void => report.progress(text)
    try {
      const nodes = await withCompiled('test/cut-off/writer-process.js', signal, (script) =>
        runCutOff(plan, network, script, progress, signal),
      )
      for (const node of nodes) tell(report, node)
    } finally {
      network.close()
    }
  },
}

function networkOf({ majority, minority }: CutOffPlan, report: Report): TwoSwitches | undefined {
  try {
    return new TwoSwitches(majority, minority)
  } catch (error) {
    report.skip(`network namespaces cannot be made here, which takes Linux, root and iproute2: ${String(error)}`)
    return undefined
  }
}

function tell(report: Report, node: CutOffNode): void {
  const { name, code, refusedAfterMs, detectedAfterMs, takenAfterMs, fetched } = node
  const { phases, isComplete } = node.report
  report.figure(`${name}: held all others for dead after`, detectedAfterMs / 1000, 's')
  report.figure(`${name}: refused writes after`, refusedAfterMs / 1000, 's')
  report.figure(`${name}: took them again after`, takenAfterMs / 1000, 's')
  report.figure(`${name}: records that came over`, fetched)
  report.note(`${name}: ${JSON.stringify(node.report)}`)
  report.expect(code === 'ERR_READ_ONLY_PARTITION', `${name} refused writes with ${code}`)
  const isSoon = refusedAfterMs <= MAX_DETECTIONS * detectedAfterMs
  report.expect(isSoon, `${name} took writes for ${refusedAfterMs} ms, and detection for ${detectedAfterMs} ms`)
  report.expect(isComplete && phases.length > 0, `${name}: the healing came to no end`)
  report.expect(fetched > 0, `${name} got nothing of what the others had written meanwhile`)
}
