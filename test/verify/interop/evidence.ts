import { describeSummary } from '../../../bench/support/statistics.ts'
import { measureClusters } from '../../../bench/node/cluster/measure-cluster.ts'
import { runShortRestarts } from '../../e2e/in-process-cluster/short-restarts.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const PLANS = {
  small: { nodes: 3, kills: 1, pauses: 0, events: 0, joins: 1, idleSeconds: 1 },
  full: { nodes: 5, kills: 20, pauses: 20, events: 0, joins: 1, idleSeconds: 1 },
}
const RESTARTS = { small: 10, full: 1000 }
const DOWNTIME_MS = 100
const MAX_KILL_RATIO = 0.35
const MAX_PAUSE_RATIO = 1.0

/**
 * Refused connections speed up failure detection without penalizing short restarts. The small size checks no timing.
 */
export const check: Check = {
  name: 'evidence',
  title:
    'a killed process on a live host is detected in a third of Serf’s time, a paused one as fast as Serf; short restarts are not failures',
  smallTimeoutMs: 90_000,
  async run(size, report, signal) {
    const serf = findPeer('serf')
    if (serf === undefined) report.skip(missingPeer('serf'))
    else await compareWithSerf(size, serf, report)
    await shortRestarts(size, report, signal)
  },
}

async function compareWithSerf(size: CheckSize, serf: string, report: Report): Promise<void> {
  const progress = (text: string): void => report.progress(text)
  const { serf: theirs, hearsay: ours } = await measureClusters({ ...PLANS[size], serf, progress })
  report.note(`killed: serf ${describeSummary(theirs.detection)}, hearsay ${describeSummary(ours.detection)}`)
  const killed = ours.detection.median / theirs.detection.median
  report.figure('detection of a killed process, median, hearsay/serf', killed, `(at most ${MAX_KILL_RATIO})`)
  report.expect(ours.detection.max > 0, 'nothing was detected')
  if (size === 'small') return
  report.note(`paused: serf ${describeSummary(theirs.paused)}, hearsay ${describeSummary(ours.paused)}`)
  const frozen = ours.paused.median / theirs.paused.median
  report.figure('detection of a paused process, median, hearsay/serf', frozen, `(at most ${MAX_PAUSE_RATIO})`)
  report.target(killed <= MAX_KILL_RATIO, `killed: ratio ${killed.toFixed(2)} > ${MAX_KILL_RATIO}`)
  report.target(frozen <= MAX_PAUSE_RATIO, `paused: ratio ${frozen.toFixed(2)} > ${MAX_PAUSE_RATIO}`)
}

async function shortRestarts(size: CheckSize, report: Report, signal: AbortSignal): Promise<void> {
  const progress = (text: string): void => report.progress(text)
  const figures = await runShortRestarts({
    nodes: 5,
    restarts: RESTARTS[size],
    downtimeMs: DOWNTIME_MS,
    progress,
    signal,
  })
  report.figure('restarts with 100 ms of refused connections', figures.restarts)
  report.figure('failures declared', figures.fails)
  report.figure('suspicions', figures.suspicions)
  report.figure('refutations', figures.refutations)
  report.expect(figures.fails === 0, `${figures.fails} failures were declared`)
}
