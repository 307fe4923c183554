import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

const BLOCK_MINUTES = 10

/** Estimates the monthly traffic of a Bitcoin node that accepts inbound connections and does not use compact blocks. */
export const monthlyTrafficRun: LedgerCheck = {
  description: 'a month of 1 MB blocks of 2,000 transactions, at a listening node, if 1 node in 10 listens',
  run: () => {
    const [blocks, nodesPerListener] = [(30 * 24 * 60) / BLOCK_MINUTES, 10]
    const copies = 2 * (1 + nodesPerListener) // as a transaction and in a block; one download and ten uploads
    const announcementBytes = 36 * 2000 * 8 * (1 + nodesPerListener) // once on each connection
    const gigabytes = (blocks * (copies * 1e6 + announcementBytes)) / 1e9
    const verdict = gigabytes > 150 / 2 && gigabytes < 150 * 2 ? 'plausible' : 'dubious'
    return { figures: { 'traffic per month, GB': exactly(gigabytes) }, verdict }
  },
}

/** Computes the time until a Lightning channel can be announced, which requires six confirmations. */
export const confirmationRun: LedgerCheck = {
  description: 'blocks as a Poisson process with a mean interval of 10 minutes: the wait for 6 of them',
  run: () => {
    const expected = 10 / BLOCK_MINUTES
    let [inTime, exactlyK] = [1, Math.exp(-expected)]
    for (let k = 0; k < 6; exactlyK *= expected / ++k) inTime -= exactlyK
    const figures = { 'mean wait, min': exactly(6 * BLOCK_MINUTES), 'share within 10 minutes': exactly(inTime) }
    return { figures, verdict: inTime >= 0.5 ? 'plausible' : 'wrong' }
  },
}

/** Computes the message rate during a tenfold surge, for one node and for the whole network. */
export const stormRateRun: LedgerCheck = {
  description: '70 transactions per second, each announced separately: a node with 125 peers, and 10,000 nodes with 8',
  run: () => {
    const [node, network] = [70 * (125 + 2), 70 * 10_000 * (8 + 2)]
    const isClose = [node, network].some((rate) => rate > 50_000 / 2 && rate < 50_000 * 2)
    const figures = { 'one node, messages/s': exactly(node), 'the network, messages/s': exactly(network) }
    return { figures, verdict: isClose ? 'plausible' : 'dubious' }
  },
}
