import { PROFILES } from 'hearsay'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

/**
 * Computes how many messages gossip saves compared with a full mesh. Also computes the cluster size at which the
 * claimed saving would be true.
 */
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
