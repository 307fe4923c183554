import { PROFILES } from 'hearsay'
import { suspicionTimeoutMs } from 'hearsay/unstable'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

/**
 * Compares a five-second suspicion timeout with the timeout that memberlist would use. Both use the same protocol
 * period.
 */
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
