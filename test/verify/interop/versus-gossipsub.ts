import { measurePubSub, PUBSUB_PLAN, type PubSubRow } from '../../../bench/topics/pubsub/measure-pubsub.ts'
import { CONTESTANTS } from '../../../bench/topics/pubsub/contestant.ts'
import { comparePubSub, describePubSub } from '../../../bench/topics/pubsub/report.ts'
import type { LoadStats } from '../../../bench/topics/pubsub/trial.ts'
import type { Check, Report } from '../check.ts'

const PLANS = {
  small: { nodes: 5, sizes: [100], rounds: 1, seconds: 0.2, perSecond: 50, inFlight: 8, isolated: false },
  full: { ...PUBSUB_PLAN, rounds: 5, seconds: 1.5 }, // the benchmark's own size takes eleven minutes
}
/** The maximum average number of copies of a message that a hearsay node may receive. */
const MAX_COPIES = 1.2

/**
 * Runs the `pubsub` benchmark against its limits. The small size checks exactly-once delivery only, not time or memory.
 */
export const check: Check = {
  name: 'versus-gossipsub',
  title: 'topics deliver each message once, in about one copy, even when a node dies; at a tenth of GossipSub’s CPU',
  async run(size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    const rows = await measurePubSub({ ...PLANS[size], contestants: CONTESTANTS, progress, signal })
    for (const row of rows) checkDeliveries(report, row)
    checkCopies(report, rows)
    for (const comparison of comparePubSub(rows)) {
      report.note(describePubSub(comparison))
      if (size === 'small') continue
      for (const { baseline, value, limit } of comparison.ratios) {
        if (limit === undefined) continue
        const name = `${comparison.label}, ${comparison.bytes} bytes, hearsay/${baseline}`
        report.figure(name, value, `(at most ${limit})`)
        report.target(value <= limit, `${name}: ${value.toFixed(2)} > ${limit}`)
      }
    }
  },
}

function checkDeliveries(report: Report, { contestant, kind, bytes, rounds }: PubSubRow): void {
  const sum = (key: 'published' | 'lost' | 'duplicates'): number => rounds.reduce((all, round) => all + round[key], 0)
  const label = `${contestant}, ${kind === 'death' ? 'a node dies' : kind}, ${bytes} bytes`
  report.figure(`published: ${label}`, sum('published'))
  report.figure('… lost', sum('lost'))
  report.expect(sum('published') > 0, `${label}: nothing was published`)
  report.expect(sum('duplicates') === 0, `${label}: ${sum('duplicates')} duplicate deliveries`)
  if (contestant !== 'hearsay' && kind === 'death') return // GossipSub does not guarantee this
  report.expect(
    sum('lost') === 0,
    `${label}: ${sum('lost')} of ${sum('published')} messages did not reach every subscriber`,
  )
}

/** Publishers send directly to each subscriber, so only retransmissions raise the average above 1. */
function checkCopies(report: Report, rows: readonly PubSubRow[]): void {
  const rounds = rows.filter(({ contestant }) => contestant === 'hearsay').flatMap((row) => row.rounds)
  const sum = (of: (one: LoadStats) => number): number => rounds.reduce((all, one) => all + of(one), 0)
  const copies = sum((one) => one.published * (one.copies ?? 0)) / sum((one) => one.published)
  report.figure('copies per delivery, hearsay', copies, `(at most ${MAX_COPIES})`)
  report.expect(copies >= 1 && copies <= MAX_COPIES, `${copies.toFixed(2)} copies per delivery`)
}
