import { CRASHES, crashCase } from '../../../bench/lab/sim/cases.ts'
import type { Check, Report } from '../check.ts'

/** The cost grows with nodes times crashes. `npm run bench -- sim` runs 75,000 nodes, which takes an hour. */
const PLAN = { ...CRASHES, nodes: 15_000, crashes: 150 }
const MAX_BYTES = 2 ** 30
/** Gossip reaches every node only with high probability, and the last crashes are ten seconds old when the run ends. */
const MIN_DETECTED_SHARE = 0.999

/** The simulator can run a large cluster while members crash. */
export const check: Check = {
  name: 'crashes',
  title: '15,000 SWIM nodes with full membership, 150 of which crash, fit in 1 GiB',
  run: (_size, report, signal) => checkCrashes(report, signal),
}

async function checkCrashes(report: Report, signal: AbortSignal): Promise<void> {
  const plan = PLAN
  const progress = (text: string): void => report.progress(text)
  const figures = await crashCase(plan, { progress, signal }, MAX_BYTES)
  const label = `${plan.nodes} nodes of which ${plan.crashes} crash`
  report.figure(`${label}: peak memory`, figures.peakBytes / 2 ** 30, 'GiB')
  report.figure(`${label}: CPU`, figures.cpuSeconds, `s for ${plan.virtualMs / 1000} virtual s`)
  report.figure(`${label}: suspicions and deaths sent`, figures.updatesSent)
  report.figure('crashes detected by every survivor', figures.detectedByAll)
  report.figure('survivors that detected a crash, min', 100 * figures.minDetectedShare, '%')
  report.figure('detection time, median', figures.medianMs, 'ms')
  report.figure('detection time, max', figures.maxMs, 'ms')
  report.figure('false deaths', figures.falseDeaths)
  report.expect(figures.peakBytes < MAX_BYTES, `the run used ${(figures.peakBytes / 2 ** 30).toFixed(2)} GiB`)
  const share = `${(100 * figures.minDetectedShare).toFixed(3)} % of the survivors`
  report.expect(figures.minDetectedShare >= MIN_DETECTED_SHARE, `only ${share} detected one of the crashes`)
  report.expect(figures.falseDeaths === 0, `${figures.falseDeaths} live members were declared dead`)
}
