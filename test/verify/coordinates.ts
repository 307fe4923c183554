import { DistantCluster, type DistantPair } from '../interop/distant-cluster.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import { checkCoordinateBytes, checkCoordinates } from '../vectors/check-coordinate-vectors.ts'
import type { Check, CheckSize, Report } from './check.ts'

/** How far an estimate may be from the truth, beside what a busy machine adds, and from the other kind's, as a share. */
const TOLERANCE = 0.2
/** What a machine may add to a round trip, ms, for the estimates to say anything: half of the shortest. */
const MAX_LAG_MS = 15
/** Members probe one other a second, and find their places by a hundred probes or two. */
const LIMITS_MS: Readonly<Record<CheckSize, number>> = { small: 90_000, full: 600_000 }

/** A pair with what either kind of agent says of it, ms. */
interface Estimates extends DistantPair {
  readonly serf: number | undefined
  readonly hearsay: number | undefined
}

/** Network coordinates beside those of Serf. */
export const coordinatesCheck: Check = {
  name: 'coordinates',
  title: 'network coordinates are Serf’s to the last digit that counts; in one cluster both kinds estimate the same',
  smallLimitMs: 150_000,
  async run(size, report, signal) {
    compareNumbers(report)
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    report.progress('start')
    const cluster = await DistantCluster.start(program)
    try {
      await compareEstimates(cluster, size, report, signal)
    } finally {
      await cluster.stop()
    }
  },
}

function compareNumbers(report: Report): void {
  const [steps, bytes] = [checkCoordinates(), checkCoordinateBytes()]
  report.figure('steps of the update rule: compared', steps.checked)
  report.figure('… greatest difference', steps.worst, 's')
  report.figure('recorded coordinates: compared', bytes.checked)
  report.expect(steps.checked > 5 && bytes.checked > 5, 'next to nothing was compared')
  for (const failure of [...steps.failures, ...bytes.failures]) report.expect(false, failure)
}

/** The small form waits until each kind knows all members, the full one until estimates are good. */
async function compareEstimates(
  cluster: DistantCluster,
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const isEnough = ({ rttMs }: DistantPair, estimate: number | undefined): boolean => {
    if (size === 'small' || estimate === undefined) return estimate !== undefined
    return Math.abs(estimate - rttMs) <= TOLERANCE * rttMs + cluster.lagMs
  }
  let seen: readonly Estimates[] = []
  const look = async (): Promise<boolean> => {
    signal.throwIfAborted()
    const ofNode = cluster.pairs.map((pair) => ({
      ...pair,
      serf: undefined,
      hearsay: cluster.nodes[0]?.rtt(pair.a, pair.b),
    }))
    seen = ofNode
    if (!ofNode.every((pair) => isEnough(pair, pair.hearsay))) return false
    seen = await Promise.all(ofNode.map(async (pair) => ({ ...pair, serf: await cluster.serfRtt(pair.a, pair.b) })))
    return seen.every(
      (pair) => isEnough(pair, pair.serf) && (size === 'small' || off(pair.hearsay, pair.serf) <= TOLERANCE),
    )
  }
  report.progress('until both kinds know all round trips')
  const tookMs = await waitUntil('both kinds estimate all round trips', look, {
    limitMs: LIMITS_MS[size],
    everyMs: 2000,
    seen: () => seen,
  })
  report.figure('both kinds estimate all round trips after', tookMs / 1000, 's')
  tell(report, seen)
  report.figure('what the machine adds to a round trip', cluster.lagMs, 'ms')
  if (size === 'full' && cluster.lagMs > MAX_LAG_MS) {
    report.skip('both kinds agree, but this machine is too busy to say whether they are right')
  }
}

function tell(report: Report, seen: readonly Estimates[]): void {
  for (const { a, b, rttMs, serf = Number.NaN, hearsay = Number.NaN } of seen) {
    report.note(`${a} to ${b}: ${rttMs} ms; Serf says ${serf.toFixed(1)}, hearsay ${hearsay.toFixed(1)}`)
  }
  const greatest = Math.max(...seen.map((pair) => off(pair.hearsay, pair.serf)))
  report.figure('greatest difference between them', 100 * greatest, '%')
}

function off(estimate = Number.NaN, truth = Number.NaN): number {
  return Math.abs(estimate / truth - 1)
}
