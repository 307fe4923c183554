import type { LedgerCheck } from '../ledger-entry.ts'
import { convictionInMeans, type Detection, detectCrash } from './cassandra-detection.ts'
import { exactly } from './figures.ts'

const N = 2500
/** Cassandra's phi_convict_threshold. */
const THRESHOLD = 8
const CLAIMED_SECONDS = 10

/** Computes the detection time in a 2,500-node cluster, and the settings that would bring it down to ten seconds. */
export const tenSecondsRun: LedgerCheck = {
  description:
    'a crash among 2500 nodes with Cassandra’s detector and one exchange per second: time until 99 % convict the member',
  run: (seed) => {
    const { first, median, p99, meanInterval } = detectCrash(N, THRESHOLD, seed)
    const figures = {
      'mean interval, s': exactly(meanInterval),
      'mean intervals until φ exceeds 8': exactly(convictionInMeans(THRESHOLD)),
      'first conviction, s': exactly(first),
      'half have convicted, s': exactly(median),
      '99 % have convicted, s': exactly(p99),
      'exchange interval needed for 10 s, s': exactly(CLAIMED_SECONDS / p99),
      'maximum φ threshold for 10 s': exactly(maxThreshold(seed)),
    }
    return { figures, verdict: p99 <= CLAIMED_SECONDS ? 'right' : 'wrong' }
  },
}

/** Returns the largest φ threshold, in steps of 0.25, at which 99% convict in time, or 0 if there is none. */
function maxThreshold(seed: number): number {
  const isInTime = ({ p99 }: Detection): boolean => p99 <= CLAIMED_SECONDS
  let found = 0
  for (let threshold = 0.25; threshold <= THRESHOLD; threshold += 0.25) {
    if (!isInTime(detectCrash(N, threshold, seed))) break
    found = threshold
  }
  return found
}

/** Computes the traffic of digests alone: one sent and one received per second, each listing every endpoint. */
export const digestTrafficRun: LedgerCheck = {
  description: '20 to 40 digest bytes for each of 2500 endpoints, with one digest sent and one received per second',
  run: () => {
    const [min, max] = [(2 * N * 20) / 1000, (2 * N * 40) / 1000]
    const figures = { 'minimum, KB/s': exactly(min), 'maximum, KB/s': exactly(max) }
    return { figures, verdict: min <= 100 && 100 <= max ? 'plausible' : 'dubious' }
  },
}

/** Compares the claimed message rate per node with what the protocol sends. */
export const messageRateRun: LedgerCheck = {
  description:
    'the claimed messages per second divided by the claimed nodes, compared with three messages for each of 1 to 1.5 exchanges',
  run: () => {
    const claimed = 2_500_000 / 75_000
    const [min, max] = [3, 4.5]
    const figures = {
      'per node per second, claimed': exactly(claimed),
      'per node per second, minimum': exactly(min),
      'per node per second, maximum': exactly(max),
    }
    return { figures, verdict: claimed >= min && claimed <= max ? 'plausible' : 'dubious' }
  },
}
