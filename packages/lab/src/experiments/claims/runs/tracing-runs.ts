import { normal, randomFloat53, Rng } from 'hearsay-common'
import { quantile } from '../../measure.ts'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

/** India's urban and rural population in 2020, in millions. */
const URBAN = 483
const RURAL = 897
const USERS = 230

/**
 * Checks whether the number of users in the source document is enough to cover the share of the population that the
 * document claims.
 */
export const coverageRun: LedgerCheck = {
  description: '85% of the urban and 60% of the rural population of India, compared with the claimed number of users',
  run: () => {
    const needed = 0.85 * URBAN + 0.6 * RURAL
    const figures = { 'needed, millions': exactly(needed), 'stated, millions': exactly(USERS) }
    return { figures, verdict: needed > USERS ? 'dubious' : 'plausible' }
  },
}

/**
 * Checks the rate of false contacts: people who are more than 2 m away, but whose signal strength passes the threshold.
 */
export const falseContactsRun: LedgerCheck = {
  description:
    'phones spread evenly within 10 m, with free-space path loss, 4 dB of noise per pair, and a threshold that accepts half of those within 2 m',
  run: (seed) => {
    const rng = new Rng(seed)
    const random = (): number => rng.next()
    const pairs = Array.from({ length: 100_000 }, () => {
      const meters = 10 * Math.sqrt(1 - randomFloat53(random))
      return { isClose: meters <= 2, lossDb: 20 * Math.log10(meters) + 4 * normal(random) }
    })
    const closeLossesDb = pairs.filter(({ isClose }) => isClose).map(({ lossDb }) => lossDb)
    const thresholdDb = quantile(closeLossesDb, 0.5)
    const accepted = pairs.filter(({ lossDb }) => lossDb <= thresholdDb)
    const share = accepted.filter(({ isClose }) => !isClose).length / accepted.length
    const figures = { 'false share of accepted contacts': exactly(share), claimed: exactly(0.05) }
    return { figures, verdict: share < 0.05 ? 'plausible' : 'dubious' }
  },
}
