import { measureFlood } from '../../../bench/topics/flood/measure-flood.ts'
import { measureEchoRate, measurePacketPath } from '../../../bench/node/packet-path/measure-packet-path.ts'
import { compareCosts } from '../../../bench/node/packet-path/packet-costs.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check, CheckSize, Report } from '../check.ts'
import { areTargetsEnforced } from '../report.ts'

const PLANS = {
  small: { rounds: 1, seconds: 1, rate: 3000, minAnswered: 0 },
  full: { rounds: 5, seconds: 4, rate: 15_000 },
}
const FLOODS = {
  small: { nodes: 3, seconds: 2, rate: 3000 },
  full: { nodes: 5, seconds: 20, rate: 33_000 },
}
/** The maximum ratio of hearsay's CPU time to each rival's. */
const RATIO_LIMITS = { echo: 1.5, serf: 0.35 }

/** Runs the `packet-path` and `flood` benchmarks against their limits. The small size checks no timing. */
export const check: Check = {
  name: 'packet-path',
  title: 'answering a ping costs little more than an echo; 33,000 packets/s cause no false suspicion',
  smallTimeoutMs: 90_000,
  async run(size, report) {
    const serf = findPeer('serf')
    if (serf === undefined) report.skip(missingPeer('serf'))
    else await checkCost(size, serf, report)
    await checkFlood(size, report)
  },
}

async function checkCost(size: CheckSize, serf: string, report: Report): Promise<void> {
  // A machine that cannot keep up with the pings has only missed a speed target.
  const plan = areTargetsEnforced() ? PLANS[size] : { ...PLANS[size], minAnswered: 0 }
  const all = await measurePacketPath({ ...plan, serf, progress: (text) => report.progress(text) })
  for (const costs of all) {
    const { baseline, rate } = costs
    const { hearsay, other, ratio } = compareCosts(costs)
    const limit = RATIO_LIMITS[baseline]
    report.figure(`CPU per ping at ${rate}/s, ${baseline}`, other.median, 'µs')
    report.figure(`CPU per ping at ${rate}/s, hearsay`, hearsay.median, 'µs')
    report.figure(`hearsay / ${baseline}`, ratio, `(at most ${limit})`)
    report.expect(hearsay.median > 0, 'the agent used no CPU, so another process may have responded')
    if (size === 'full')
      report.target(ratio <= limit, `a ping costs ${ratio.toFixed(2)} times as much as with ${baseline}`)
  }
}

async function checkFlood(size: CheckSize, report: Report): Promise<void> {
  report.progress('flood')
  const flood = await measureFlood(FLOODS[size])
  report.figure('absorbed by one agent', flood.receivedPerSecond, 'packets/s')
  report.figure('answered', 100 * flood.answeredShare, '%')
  report.figure('suspicions during the flood', flood.suspicions)
  report.expect(flood.notAlive === 0, `${flood.notAlive} views have a member that is not alive`)
  if (size === 'small') return report.expect(flood.receivedPerSecond > 0, 'nothing was received')
  report.target(flood.suspicions === 0, `${flood.suspicions} suspicions during the flood`)
  const echoed = await measureEchoRate(FLOODS[size])
  const ratio = echoed / flood.receivedPerSecond
  report.figure('answered by an echo server', echoed, 'packets/s')
  report.figure('echo / hearsay', ratio, `(at most ${RATIO_LIMITS.echo})`)
  report.target(ratio <= RATIO_LIMITS.echo, `an echo server handles ${ratio.toFixed(2)} times as many packets`)
}
