import { claim } from '../claim.ts'
import { measured } from '../measured.ts'
import { StudyOptionError } from '../run-study.ts'
import { proportionOf, quantile, type Study } from '../study.ts'
import { answer } from './answer.ts'
import { runScenario, type TimedFate } from './scenario.ts'
import { attemptsToReach, createWorkload, type Fate, type Parameter, runSketch } from './workload.ts'

const MAX_MESSAGES = 200_000
const BACKBONE = { latency: 10, jitterMs: 5 }
/**
 * The variants of the study. Only the first variant injects server failures and waits for delivery. The other variants
 * measure only how soon servers accept messages.
 */
const VARIANTS = [
  { name: 'failures', routing: 'gossip', label: 'By gossiped capacity, with failures' },
  { name: 'home', routing: 'home', label: 'No forwarding' },
  { name: 'random', routing: 'random', label: 'To a random peer' },
  { name: 'gossip', routing: 'gossip', label: 'By gossiped capacity' },
] as const

/** Counts lost and duplicated messages. A message is lost if it was neither shown nor reported as expired. */
function audit(fates: readonly Fate[]): { lost: number; duplicated: number } {
  return {
    lost: fates.filter(({ shown, isReportedExpired }) => shown === 0 && !isReportedExpired).length,
    duplicated: fates.filter(({ shown }) => shown > 1).length,
  }
}

/**
 * Returns a percentile of the acceptance delay. The delay starts when a message first arrives at a server, and ends
 * when the message is accepted.
 */
function acceptanceMs(fates: readonly TimedFate[], percentile: number): number {
  const times = fates.flatMap(({ arrivedAt = 0, acceptedAt }) =>
    acceptedAt === undefined ? [] : acceptedAt - arrivedAt,
  )
  return times.length === 0 ? 0 : quantile(times, percentile / 100)
}

/** Store-and-forward messaging on edge servers, for phones with intermittent links. */
export const study: Study<Parameter> = {
  name: 'messaging',
  aliases: ['whatsapp'],
  title: 'Messaging over rural links, with a festival peak',
  question:
    'Is every chat message either shown once or reported as expired, and does gossip about spare capacity shorten the wait at busy servers?',
  seconds: 12,
  parameters: {
    nodes: { default: 6, min: 3, max: 60, integer: true, description: 'Edge servers' },
    phones: { default: 120, min: 10, max: 20_000, integer: true, description: 'Phones, of which 60% are rural' },
    rate: { default: 2, min: 1, max: 1000, description: 'Messages per second before the peak' },
    peak: { default: 15, min: 1, max: 100, description: 'The factor by which the peak multiplies the traffic' },
    peakMs: { default: 12_000, min: 1000, max: 600_000, description: 'Length of the peak, in ms' },
    headroom: { default: 1.2, min: 0.5, max: 100, description: 'Total capacity divided by the peak traffic' },
    coverage: { default: 0.35, min: 0.2, max: 1, description: 'Share of the time in which a rural phone is online' },
    cycleMs: { default: 10_000, min: 500, max: 600_000, description: 'Mean online plus offline period, in ms' },
    ttlMs: { default: 40_000, min: 1000, max: 3_600_000, description: 'Time to live of a message, in ms' },
    crashes: { default: 3, min: 1, max: 100, integer: true, description: 'Server failures during the peak' },
  },
  sizes: {
    small: { nodes: 3, phones: 20, rate: 1, peakMs: 3000, cycleMs: 1000, ttlMs: 3000, crashes: 2 },
    real: { nodes: 4, phones: 20, rate: 1, peakMs: 2000, cycleMs: 600, ttlMs: 4000, crashes: 2 },
    full: { phones: 1200, rate: 20, peakMs: 30_000, crashes: 6 },
  },
  claims: [
    claim('guarantee', 'lost-messages', { max: 0 }, 'Every message is shown, or is reported to its sender as expired.'),
    claim('guarantee', 'duplicated-messages', { max: 0 }, 'No message is shown twice.'),
    claim('guarantee', 'unaccepted-messages', { max: 0 }, 'Every message is accepted in the end.'),
    claim('guarantee', 'expired-messages', { min: 1 }, 'The messages for absent users are stored and reported.'),
    claim(
      'pilot',
      'delivered-share',
      { min: 0.9 },
      'Nearly all messages for phones that are switched on are delivered.',
    ),
    claim('pilot', 'redelivered-messages', { min: 1 }, 'Lost acknowledgments cause redeliveries, which phones drop.'),
    claim(
      'pilot',
      'sketch-lost-share',
      { min: 0.03 },
      'Without storage, the baseline’s retries lose messages without a report.',
    ),
    {
      ...claim('pilot', 'gossip-p90-ratio', { max: 0.9 }, 'Forwarding by gossiped capacity speeds up the acceptance.'),
      needs: 'simulation',
    },
    claim(
      'unsourced',
      'first-attempt-share',
      { min: 0.997 },
      'that 99.7% of the messages are delivered at the first attempt.',
    ),
    claim(
      'unsourced',
      'within-2-s-share',
      { min: 0.95 },
      'that messages arrive within 2 s even at the peak. We take the messages for phones that are switched on, and measure the share that arrives within 2 s.',
    ),
  ],
  memoryBytes: ({ nodes, phones, rate, peak, peakMs }) =>
    1.2e8 + nodes * nodes * 1e5 + phones * 2e4 + ((rate * peak * peakMs) / 1000) * (4000 + nodes * 1500),

  async run(context) {
    const { rate, peak, peakMs, cycleMs, crashes } = context.parameters
    if ((rate * peak * peakMs) / 1000 > MAX_MESSAGES)
      throw new StudyOptionError(`the peak has more than ${MAX_MESSAGES} messages: lower rate, peak or peakMs`)
    const workload = createWorkload(context)
    const variants = context.isReal ? VARIANTS.slice(0, 1) : VARIANTS
    const runs: TimedFate[][] = []
    for (const { name, routing, label } of variants) {
      context.progress(runs.length / variants.length, label)
      const variant = { routing, crashes: name === 'failures' ? crashes : 0 }
      runs.push(await context.withNetwork(BACKBONE, (net) => runScenario(net, context, workload, variant)))
    }

    const [faulty = [], ...compared] = runs
    const reachable = faulty.filter(({ written }) => written.to.kind !== 'absent')
    const shareOf = (fates: readonly TimedFate[], test: (fate: TimedFate) => boolean) =>
      proportionOf(fates.filter(test).length, fates.length)
    const attempts = ({ written }: Fate): number | undefined => attemptsToReach(written.to, written.at, cycleMs / 10)
    const rural = reachable.filter(({ written }) => written.to.kind === 'rural')
    const { lost, duplicated } = audit(faulty)
    const sketch = audit(runSketch(workload, cycleMs / 10))
    const found = {
      'written-messages': faulty.length,
      'lost-messages': lost,
      'duplicated-messages': duplicated,
      'unaccepted-messages': faulty.filter(({ acceptedAt }) => acceptedAt === undefined).length,
      'delivered-messages': faulty.filter(({ shown }) => shown > 0).length,
      'expired-messages': faulty.filter(({ isReportedExpired }) => isReportedExpired).length,
      'delivered-and-expired-messages': faulty.filter((fate) => fate.shown > 0 && fate.isReportedExpired).length,
      'redelivered-messages': faulty.filter(({ transmissions }) => transmissions > 1).length,
      'delivered-share': shareOf(reachable, ({ shown }) => shown > 0),
      'within-2-s-share': shareOf(reachable, ({ written, shownAt }) => (shownAt ?? Number.NaN) - written.at < 2000),
      'first-attempt-share': shareOf(reachable, (fate) => attempts(fate) === 1),
      'five-attempts-share': shareOf(rural, (fate) => attempts(fate) !== undefined),
      'sketch-lost-share': proportionOf(sketch.lost, faulty.length),
      'sketch-duplicated-share': proportionOf(sketch.duplicated, faulty.length),
    }
    const measurements: Record<string, (typeof found)[keyof typeof found]> = { ...found }
    const series = variants.map(({ name, label }, i) => ({
      label,
      points: [50, 90, 99].map((percentile) => {
        const value = acceptanceMs(runs[i] ?? [], percentile)
        measurements[`${name}-acceptance-p${percentile}-ms`] = value
        return { x: `p${percentile}`, value }
      }),
    }))
    if (compared.length > 0) {
      const [home = 0, , gossip = 0] = compared.map((fates) => Math.round(acceptanceMs(fates, 90)))
      measurements['gossip-p90-ratio'] = gossip / Math.max(1, home)
    }
    const title = 'Time until a message is accepted, by where a busy server forwards it'
    const summary = answer(measured(measurements), crashes, compared.length > 0)
    return { summary, measurements, figures: [{ title, xLabel: 'Percentile', yLabel: 'Milliseconds', series }] }
  },
}
