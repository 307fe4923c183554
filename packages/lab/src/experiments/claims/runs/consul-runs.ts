import { PROFILES } from 'hearsay'
import { suspicionTimeoutMs } from 'hearsay/protocols'
import type { LedgerVerdict, LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'
import { crashTimes, spreadSeconds } from './swim-times.ts'

/** Checks a claimed removal time for a cluster of size n. Fixed phases use formulas; dissemination is simulated. */
export function removalRun(n: number, claimedSeconds: number): LedgerCheck {
  return {
    description: `the phases from a crash until every member knows of it, with memberlist’s LAN settings, n = ${n}`,
    run: (seed) => {
      const times = crashTimes(n, seed)
      const figures = {
        'until probed, mean, s': exactly(times.untilProbed),
        'probe, s': exactly(times.probe),
        'suspicion, minimum, s': exactly(times.suspicion),
        'spreading, mean, s': exactly(times.spreading),
        'total, minimum, s': exactly(times.min),
        'total, mean, s': exactly(times.mean),
        'largest n whose minimum meets the claim': exactly(maxSize(claimedSeconds)),
      }
      return { figures, verdict: withinClaim(times, claimedSeconds) }
    },
  }
}

/** Returns `right` if the mean meets the claim, `plausible` if only the minimum does, and `wrong` otherwise. */
function withinClaim({ min, mean }: { readonly min: number; readonly mean: number }, claimed: number): LedgerVerdict {
  if (min > claimed) return 'wrong'
  return mean <= claimed ? 'right' : 'plausible'
}

/** Returns the largest cluster size at which one probe plus the minimum suspicion timeout fits into `seconds`. */
function maxSize(seconds: number): number {
  const { suspicionMult, probeIntervalMs } = PROFILES.lan
  let n = 1
  while (probeIntervalMs + suspicionTimeoutMs(suspicionMult, n + 1, probeIntervalMs) <= seconds * 1000 && n < 1e6) n++
  return n
}

/** Compares the dissemination time under memberlist's LAN settings with a claimed time. */
export function lanSpreadRun(claimedSeconds: number): LedgerCheck {
  return {
    description: 'gossip to 3 peers every 200 ms among 1000 nodes: mean time to reach every node',
    run: (seed) => {
      const seconds = spreadSeconds(1000, seed, PROFILES.lan)
      const verdict = seconds <= claimedSeconds ? 'plausible' : 'wrong'
      return { figures: { 'time to reach all nodes, s': exactly(seconds) }, verdict }
    },
  }
}

/** Computes the dissemination time under memberlist's WAN settings, for 50 data centers with 5 servers each. */
export const wanSpreadRun: LedgerCheck = {
  description: 'gossip to 4 peers every 500 ms among 250 nodes: mean time to reach every node',
  run: (seed) => {
    const seconds = spreadSeconds(250, seed, PROFILES.wan)
    return {
      figures: { 'time to reach all nodes, s': exactly(seconds) },
      verdict: seconds <= 30 ? 'plausible' : 'wrong',
    }
  },
}

/** Computes the saving of gossip over a full mesh, and the cluster size that the claimed saving requires. */
export const meshSavingsRun: LedgerCheck = {
  description: 'gossip to 4 of n − 1 peers versus sending to all: the share saved with 50 data centers of 5 servers',
  run: () => {
    const { gossipNodes } = PROFILES.wan
    const saved = 1 - gossipNodes / (250 - 1)
    const needed = Math.ceil(gossipNodes / 0.001) + 1
    const figures = { 'share saved among 250': exactly(saved), 'members needed to save 0.999': exactly(needed) }
    return { figures, verdict: saved >= 0.999 ? 'right' : 'dubious' }
  },
}
