import { measurePubSub, PUBSUB_PLAN, type PubSubRow } from '../../bench/measure-pubsub.ts'
import { CONTESTANTS, SERVERS } from '../../bench/pubsub/contestant.ts'
import { comparePubSub, describePubSub } from '../../bench/pubsub-report.ts'
import type { LoadFigures } from '../../bench/pubsub/trial.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import type { Check, Report } from './check.ts'

const PLANS = {
  small: { nodes: 5, sizes: [100], rounds: 1, seconds: 0.2, perSecond: 50, inFlight: 8, apart: false },
  full: PUBSUB_PLAN,
}
/** Copies of a message that may come to a node of hearsay, on average. */
const MAX_COPIES = 1.2

/** The benchmark `pubsub` with its limits. The small form judges no time and no memory: it sees that all tell everything once. */
export const besideBrokersCheck: Check = {
  name: 'beside-brokers',
  title:
    'topics bring every message to all once, in hardly more than one copy, whoever dies; at a tenth of GossipSub’s cost and not far from a broker’s',
  async run(size, report, signal) {
    const missing = Object.values(SERVERS).filter((server) => findPeer(server) === undefined)
    for (const server of missing) report.skip(missingPeer(server))
    const contestants = CONTESTANTS.filter((name) => !missing.includes(SERVERS[name] as never))
    const progress = (text: string): void => report.progress(text)
    const rows = await measurePubSub({ ...PLANS[size], contestants, progress, signal })
    for (const row of rows) judgeDeliveries(report, row)
    judgeCopies(report, rows)
    for (const comparison of comparePubSub(rows)) {
      report.note(describePubSub(comparison))
      if (size === 'small') continue
      for (const { beside, value, limit } of comparison.ratios) {
        if (limit === undefined) continue
        const name = `${comparison.what}, ${comparison.bytes} bytes, hearsay/${beside}`
        report.figure(name, value, `(at most ${limit})`)
        report.expect(value <= limit, `${name}: ${value.toFixed(2)} > ${limit}`)
      }
    }
  },
}

function judgeDeliveries(report: Report, { contestant, kind, bytes, rounds }: PubSubRow): void {
  const sum = (key: 'published' | 'lost' | 'twice'): number => rounds.reduce((all, round) => all + round[key], 0)
  const what = `${contestant}, ${kind === 'death' ? 'a node dies' : kind}, ${bytes} bytes`
  report.figure(`published: ${what}`, sum('published'))
  report.figure('… lost', sum('lost'))
  report.expect(sum('published') > 0, `${what}: nothing was published`)
  report.expect(sum('twice') === 0, `${what}: ${sum('twice')} deliveries of what had been delivered`)
  if (contestant !== 'hearsay' && kind === 'death') return // no promise of ours
  report.expect(sum('lost') === 0, `${what}: ${sum('lost')} of ${sum('published')} messages did not reach all`)
}

/** The first messages of all find the tree, and come in several copies; they are few. */
function judgeCopies(report: Report, rows: readonly PubSubRow[]): void {
  const rounds = rows.filter(({ contestant }) => contestant === 'hearsay').flatMap((row) => row.rounds)
  const sum = (of: (one: LoadFigures) => number): number => rounds.reduce((all, one) => all + of(one), 0)
  const copies = sum((one) => one.published * (one.copies ?? 0)) / sum((one) => one.published)
  report.figure('copies for each receipt at hearsay', copies, `(at most ${MAX_COPIES})`)
  report.expect(copies >= 1 && copies <= MAX_COPIES, `${copies.toFixed(2)} copies for each receipt`)
}
