import { PROFILES } from 'hearsay'
import { suspicionTimeoutMs } from 'hearsay/protocols'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'
import { measureRounds } from './rounds.ts'

const N = 2500
const PERIOD_S = 0.5

/** Compares a five-second suspicion timeout with memberlist's timeout for the same protocol period. */
export const fixedSuspicionRun: LedgerCheck = {
  description:
    'memberlist’s minimum suspicion timeout with a 1 s period: its value at 1000 members, and the size at which it exceeds 5 s',
  run: () => {
    const { suspicionMult } = PROFILES.lan
    const seconds = (n: number): number => suspicionTimeoutMs(suspicionMult, n, 1000) / 1000
    let n = 1
    while (seconds(n) <= 5) n++
    const figures = { 'among 1000, s': exactly(seconds(1000)), 'passes 5 s at n': exactly(n) }
    return { figures, verdict: seconds(1000) <= 5 ? 'right' : 'dubious' }
  },
}

/** Checks whether three periods are enough for the suspect to learn of the suspicion and refute it. */
export const shortSuspicionRun: LedgerCheck = {
  description:
    'push-pull once per 500 ms period among 2500 nodes: time to reach every node, compared with a suspicion timeout of three periods',
  run: (seed) => {
    const { rounds } = measureRounds({ n: N, calls: 'push-pull', seed, runs: 60 })
    const spreading = rounds.value * PERIOD_S
    const figures = {
      'time to reach all nodes, s': exactly(spreading),
      'suspicion of three periods, s': exactly(3 * PERIOD_S),
      'suspicion as memberlist would scale it, s': exactly(scaledSuspicion()),
    }
    return { figures, verdict: 3 * PERIOD_S >= spreading ? 'right' : 'dubious' }
  },
}

function scaledSuspicion(): number {
  return suspicionTimeoutMs(3, N, PERIOD_S * 1000) / 1000
}

/**
 * Compares a claimed mean of 15 seconds with the 60-second timeout, and with the multiplier, from the same settings.
 */
export const contradictionRun: LedgerCheck = {
  description:
    'a 500 ms probe period plus the suspicion timeout: either 60 s, or from a multiplier of 3 with 2500 members',
  run: () => {
    const min = PERIOD_S + 60
    const figures = {
      'minimum with the 60 s timeout, s': exactly(min),
      'minimum with the multiplier, s': exactly(PERIOD_S + scaledSuspicion()),
    }
    return { figures, verdict: min <= 15 ? 'plausible' : 'wrong' }
  },
}
