import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

/** Computes how many endpoints would not fit in a size-limited digest. */
export const digestLimitRun: LedgerCheck = {
  description: 'the endpoints of a 2500-node cluster that do not fit in a digest of 1000',
  run: () => {
    const omitted = Math.max(0, 2500 - 1000)
    return { figures: { 'endpoints omitted': exactly(omitted) }, verdict: omitted === 0 ? 'right' : 'wrong' }
  },
}

/** Compares a node's gossip traffic with the capacity of its link. */
export const networkShareRun: LedgerCheck = {
  description: '100 KB/s of gossip as a share of a 10 Gbit/s link, compared with the claimed 0.1 %',
  run: () => {
    const percent = (100 * 8 * 100_000) / 10e9
    return { figures: { 'share of the link, %': exactly(percent) }, verdict: percent <= 0.1 ? 'plausible' : 'dubious' }
  },
}
