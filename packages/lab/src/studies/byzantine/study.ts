import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { evidence } from 'hearsay/plugins'
import { counted } from '../measured.ts'
import {
  type Figure,
  meanOf,
  quantile,
  type Study,
  type StudyContext,
  type StudyNetwork,
  type StudyResult,
} from '../study.ts'
import { type Payment, Payments, signing } from './app.ts'

/** The two zones of the scenario. Half of the members subscribe to one zone, and half to the other. */
const ZONES = ['east', 'west'] as const

/**
 * The payee name for each kind of false payment. The study recognizes false payments by these names. The members do not
 * use the names for detection.
 */
const FALSE_PAYEES = { conflict: 'accomplice', forgery: 'thief' } as const

/** A kind of lie. */
export type Attack = keyof typeof FALSE_PAYEES

/** Publishes one false payment. `observed` is the latest honest payment that the attacker has received. */
async function lie(attack: Attack, payments: Payments, observed: Payment | undefined): Promise<void> {
  const number = payments.nextNumber()
  const payee = FALSE_PAYEES[attack]
  // Each zone sees a valid payment, and a history without a conflict.
  const conflicting = (zone: string): Payment => payments.sign(number, `${payee} in ${zone}`)
  // If this were accepted, it would also prove that the honest payer has spent twice.
  const forged = (): Payment => ({ ...(observed ?? payments.sign(number, 'shop')), payee })
  await Promise.all(ZONES.map((zone) => payments.publish(zone, attack === 'conflict' ? conflicting(zone) : forged())))
}

/**
 * A replacement for the `evidence` plugin that sends no messages, so that colluding attackers never report each other.
 */
const silentAuditor: Plugin = {
  name: 'evidence',
  replacesDefault: true,
  setup(context) {
    const mount: PluginContext['mount'] = (protocol, create, ...rest) =>
      context.mount(protocol, (env, peers) => create(Object.assign(env, { send: () => {} }), peers), ...rest)
    const get = (target: PluginContext, key: keyof PluginContext): unknown => {
      const value: unknown = key === 'mount' ? mount : target[key]
      return typeof value === 'function' ? value.bind(target) : value
    }
    evidence().setup(new Proxy(context, { get }))
    return {}
  },
}

type Parameter = 'attackerShare' | 'lieRate' | 'payments' | 'intervalMs'
type Context = StudyContext<Parameter>

/** The number of rounds between an honest member's payments. An attacker pays in every round. */
const HONEST_INTERVALS = 30
const SETTLE_TIMEOUT_MS = 60_000
/** The penalty points for a conflicting payment and for a forged payment. */
const PENALTIES: Readonly<Record<Attack, number>> = { conflict: 5, forgery: 10 }

/** The lie rates to test, in addition to the `lieRate` parameter. */
const LIE_RATES = [0.01, 0.05, 0.1, 0.15, 0.2, 0.3, 0.5, 0.75, 1]
const LIST = new Intl.ListFormat('en')
const ATTACKS = { conflict: 'Double spends', forgery: 'Forgeries' } as const

/**
 * A study of strict mode, in which some members send conflicting or forged payments. It compares hearsay with the
 * point-based system of the baseline.
 */
export const study: Study<Parameter> = {
  name: 'byzantine',
  title: 'Members that send conflicting data',
  question: 'How soon are attackers quarantined, are honest members spared, and how many lies get through?',
  seconds: 20,
  parameters: {
    nodes: { default: 13, min: 4, max: 1000, integer: true, description: 'Members, including the attackers' },
    attackerShare: {
      default: 0.15,
      min: 0.01,
      max: 0.3,
      description: 'The share of members that attack, at least one',
    },
    lieRate: { default: 0.05, min: 0, max: 1, description: 'The probability that an attacker’s payment is a lie' },
    payments: { default: 300, min: 1, max: 3000, integer: true, description: 'Payments by each attacker' },
    intervalMs: { default: 1000, min: 10, max: 1000, description: 'The mean time between two payments of an attacker' },
  },
  sizes: {
    small: { nodes: 7, lieRate: 0.5, payments: 24, intervalMs: 250 },
    real: { nodes: 7, lieRate: 0.3, payments: 50, intervalMs: 60 },
    full: { nodes: 60 },
  },
  claims: [
    {
      id: 'double-spenders-quarantined',
      text: 'Every honest member quarantines every member that has spent twice',
      measure: 'conflict-missed-pairs',
      provenance: 'guarantee',
      band: { max: 0 },
    },
    {
      id: 'honest-spared',
      text: 'No honest member quarantines another, although attackers forge payments in their names',
      measure: 'honest-quarantines',
      provenance: 'guarantee',
      band: { max: 0 },
    },
    {
      id: 'no-forgery-accepted',
      text: 'No forged payment is accepted',
      measure: 'forgery-accepted-share',
      provenance: 'guarantee',
      band: { max: 0 },
    },
    {
      id: 'honest-delivered',
      text: 'Every honest payment reaches every honest member',
      measure: 'honest-delivered-share',
      provenance: 'guarantee',
      band: { min: 1, max: 1 },
    },
    {
      id: 'proof-time',
      text: 'The median time from the first double spend to a quarantine',
      measure: 'conflict-quarantine-p50-s',
      provenance: 'pilot',
      band: { max: 10 },
    },
    {
      id: 'remaining-impact',
      text: 'The share of double spends that honest members accept',
      measure: 'conflict-accepted-share',
      provenance: 'pilot',
      band: { max: 0.5 },
    },
    {
      id: 'points-in-five-minutes',
      text: 'An unsourced report claims that attackers were identified in five minutes. We count the share of the double spenders that the point system quarantines during the attack, which lasts five minutes by default, at the main lie rate',
      measure: 'points-conflict-quarantined-share',
      provenance: 'unsourced',
      band: { min: 0.95 },
    },
    {
      id: 'points-impact',
      text: 'An unsourced report claims that the impact of attacks fell by 95%, so at most 5% of the lies should get through. We count the share of the double spends that get through the point system at the main lie rate',
      measure: 'points-conflict-remaining-share',
      provenance: 'unsourced',
      band: { max: 0.05 },
    },
  ],
  memoryBytes: ({ nodes, payments }) => 1e8 + nodes * (2e6 + nodes * (60_000 + 100 * payments)),
  async run(context) {
    const { lieRate } = context.parameters
    const rates = context.isReal ? [lieRate] : [...new Set([...LIE_RATES, lieRate])].toSorted((a, b) => a - b)
    const runs: Observations[] = []
    for (const rate of rates) {
      for (const attack of ['conflict', 'forgery'] as const) {
        context.progress(runs.length / (2 * rates.length), `${attack} attack with ${percent(rate)} lies`)
        runs.push(await context.withNetwork({ strict: true }, (net) => runAttack(context, net, attack, rate)))
      }
    }
    return report(context, runs)
  },
}

/** The payments of one attacker. `at` is in milliseconds since the attack began. */
type History = { readonly at: number; readonly isLie: boolean }[]

/** The ground truth of one attack, and the reaction of the honest members. */
interface Observations {
  readonly attack: Attack
  readonly lieRate: number
  readonly histories: readonly History[]
  /** When each honest member first quarantined each attacker. */
  readonly quarantinedAt: readonly (readonly (number | undefined)[])[]
  readonly counts: { honestQuarantines: number; acceptedLies: number; expected: number; delivered: number }
}

async function runAttack(context: Context, net: StudyNetwork, attack: Attack, lieRate: number): Promise<Observations> {
  const { nodes: size, attackerShare, payments, intervalMs } = context.parameters
  const honestCount = size - Math.max(1, Math.round(size * attackerShare))
  const nodes = await net.createCluster<[typeof signing]>(size, (i) => ({
    name: `member-${i}`,
    swim: { probeIntervalMs: 5000 },
    ...(i < honestCount ? { plugins: [signing] } : { plugins: [signing, silentAuditor] as never, reputation: false }),
  }))
  const attackers = nodes.slice(honestCount).map(({ name }) => name)
  const counts = { honestQuarantines: 0, acceptedLies: 0, expected: 0, delivered: 0 }
  const observed: (Payment | undefined)[] = []
  const apps = nodes.map((node, i) => {
    const onPayment = (payment: Payment): void => {
      const isHonest = !attackers.includes(payment.payer) && payment.payee === 'shop'
      if (isHonest) observed[i] = payment
      if (i < honestCount && isHonest) counts.delivered++
      if (i < honestCount && payment.payee.startsWith(FALSE_PAYEES[attack])) counts.acceptedLies++
    }
    return new Payments(node, { zones: ZONES, zone: ZONES[i % ZONES.length] as string, onPayment })
  })
  for (const [z, zone] of ZONES.entries()) {
    const others = (self: number): number => nodes.filter((_, i) => i !== self && i % ZONES.length === z).length
    const ready = nodes.map((node, i) => node.topic(`payments.${zone}`).ready({ minPeers: others(i) }))
    await Promise.all(ready)
  }

  const startedAt = net.now
  const quarantinedAt = nodes.slice(0, honestCount).map((node) => {
    const times: (number | undefined)[] = attackers.map(() => undefined)
    node.on('quarantine', ({ name }) => {
      if (attackers.includes(name)) times[attackers.indexOf(name)] ??= net.now - startedAt
      else counts.honestQuarantines++
    })
    return times
  })
  const histories = attackers.map((): History => [])
  const random = context.random('lies')
  const pauses = context.random('pauses')
  const mayStopEarly = lieRate !== context.parameters.lieRate
  let at = 0
  for (let round = 0; round < payments; round++) {
    for (const history of histories) history.push({ at, isLie: random.bool(lieRate) })
    const pauseMs = intervalMs * pauses.float(0.5, 1.5)
    // Once hearsay has quarantined every attacker, only the point system needs the remaining payments.
    if (mayStopEarly && !quarantinedAt.flat().includes(undefined)) {
      at += pauseMs
      continue
    }
    const sent = apps.map((app, i) => {
      if (i >= honestCount)
        return histories[i - honestCount]?.[round]?.isLie ? lie(attack, app, observed[i]) : app.pay('shop')
      if ((round + HONEST_INTERVALS - (i % HONEST_INTERVALS)) % HONEST_INTERVALS !== 0) return undefined
      counts.expected += honestCount
      return app.pay('shop')
    })
    await Promise.all([...sent, net.sleep(pauseMs)])
    at = net.now - startedAt
  }
  const result = { attack, lieRate, histories, quarantinedAt, counts }
  const hasProofsPending = (): boolean => attack === 'conflict' && assess(histories, quarantinedAt).missed > 0
  await net.until(() => counts.delivered >= counts.expected && !hasProofsPending(), SETTLE_TIMEOUT_MS, 100)
  return result
}

/**
 * Returns the time at which each attacker would be quarantined under the baseline's point system. Assumes
 * that all members detect each lie immediately, so the times are the same for all members.
 */
function applyPoints({ attack, histories }: Observations): Observations['quarantinedAt'] {
  const quarantinedAt = (history: History): number | undefined => {
    let points = 50
    return history.find(({ isLie }) => (points = Math.min(100, points + (isLie ? -PENALTIES[attack] : 1))) < 10)?.at
  }
  return [histories.map(quarantinedAt)]
}

/** Evaluates how each honest member reacted to each attacker that has lied. */
function assess(histories: readonly History[], quarantinedAt: Observations['quarantinedAt']) {
  const lies = histories.map((history) => history.filter(({ isLie }) => isLie).map(({ at }) => at))
  const pairs = quarantinedAt
    .flatMap((times) => times.map((at, i) => ({ at: at ?? Infinity, lies: lies[i] as number[] })))
    .filter((pair) => pair.lies.length > 0)
  const delays = pairs.filter(({ at }) => at < Infinity).map((pair) => (pair.at - (pair.lies[0] as number)) / 1000)
  const total = pairs.reduce((sum, pair) => sum + pair.lies.length, 0)
  const early = pairs.reduce((sum, pair) => sum + pair.lies.filter((at) => at <= pair.at).length, 0)
  return {
    missed: pairs.length - delays.length,
    share: delays.length / Math.max(1, pairs.length),
    medianSeconds: delays.length === 0 ? 0 : quantile(delays, 0.5),
    meanSeconds: delays.length === 0 ? 0 : meanOf(delays).value,
    lies: total,
    remainingShare: early / Math.max(1, total),
  }
}

function percent(share: number): string {
  return `${Number((100 * share).toFixed(1))}%`
}

/** A run in which hearsay and the point system both assess the same payments. */
type Comparison = Observations & Record<'ours' | 'points', ReturnType<typeof assess>>

/**
 * Returns a positive number if the point system does better than hearsay, and 0 for a tie. Doing better means
 * quarantining more attackers, or quarantining the same number sooner.
 */
function leadOfPoints({ ours, points }: Comparison): number {
  return points.share - ours.share || ours.meanSeconds - points.meanSeconds
}

/** Describes the lie rates at which the point system does at least as well as hearsay. */
function describeRange(attack: Attack, all: readonly Comparison[]): string {
  const runs = all.filter((run) => run.attack === attack && run.ours.lies > 0)
  const matched = runs.filter((run) => leadOfPoints(run) >= 0)
  const list = (some: Comparison[]): string => LIST.format(some.map(({ lieRate }) => percent(lieRate)))
  const others = runs.filter((run) => !matched.includes(run))
  const against = `Against ${ATTACKS[attack].toLowerCase()},`
  if (runs.length === 0) return `${against} there is nothing to compare, because no attacker lied.`
  if (matched.length === 0) return `${against} hearsay did better at every rate.`
  if (others.length === 0) return `${against} the point system did as well or better at every rate.`
  return `${against} hearsay did better at ${list(others)}, and the point system did as well or better at ${list(matched)}.`
}

/** Says how many attackers a system quarantined, and how soon. */
function describeQuarantines(attackers: string, { share, medianSeconds }: Comparison['ours']): string {
  if (share === 0) return `none of the ${attackers}`
  return `${percent(share)} of the ${attackers} after ${medianSeconds.toFixed(1)} s`
}

/** Plots a result against the lie rate. Skips a run if no attacker lied in it, or if `valueOf` returns no value. */
function byLieRate(
  runs: readonly Comparison[],
  valueOf: (result: Comparison['ours']) => number | undefined,
): Pick<Figure, 'xLabel' | 'series'> {
  const series = Object.entries(ATTACKS).flatMap(([attack, name]) =>
    (['ours', 'points'] as const).map((system) => ({
      label: `${name}, ${system === 'ours' ? 'hearsay' : 'point system'}`,
      points: runs.flatMap((run) => {
        const value = run.attack === attack && run.ours.lies > 0 ? valueOf(run[system]) : undefined
        return value === undefined ? [] : [{ x: 100 * run.lieRate, value }]
      }),
    })),
  )
  return { xLabel: 'Lies, % of an attacker’s payments', series }
}

function report(context: Context, observations: readonly Observations[]): StudyResult {
  const runs = observations.map((run) => ({
    ...run,
    ours: assess(run.histories, run.quarantinedAt),
    points: assess(run.histories, applyPoints(run)),
  }))
  const measurements: Record<string, number> = {}
  for (const { attack, lieRate, quarantinedAt, counts, ours, points } of runs) {
    if (lieRate !== context.parameters.lieRate) continue
    const acceptedShare = counts.acceptedLies / Math.max(1, ours.lies)
    Object.assign(measurements, {
      [`${attack}-lies`]: ours.lies / quarantinedAt.length,
      [`${attack}-missed-pairs`]: ours.missed,
      [`${attack}-quarantined-share`]: ours.share,
      [`${attack}-quarantine-p50-s`]: ours.medianSeconds,
      [`${attack}-accepted-share`]: acceptedShare,
      [`points-${attack}-missed-pairs`]: points.missed,
      [`points-${attack}-quarantined-share`]: points.share,
      [`points-${attack}-quarantine-p50-s`]: points.medianSeconds,
      [`points-${attack}-remaining-share`]: points.remainingShare,
    })
  }
  const count = (attack: Attack, holds: (run: Comparison) => boolean): number =>
    runs.filter((run) => run.attack === attack && holds(run)).length
  for (const attack of ['conflict', 'forgery'] as const) {
    measurements[`${attack}-better-rates`] = count(attack, (run) => leadOfPoints(run) < 0)
    measurements[`points-${attack}-better-rates`] = count(attack, (run) => leadOfPoints(run) > 0)
  }
  const sum = (name: keyof Observations['counts']): number =>
    runs.reduce((total, { counts }) => total + counts[name], 0)
  const main = runs.filter(({ lieRate }) => lieRate === context.parameters.lieRate)
  const [conflict, forgery] = main as [Comparison, Comparison]
  const both = (system: 'ours' | 'points'): string =>
    `${describeQuarantines('double spenders', conflict[system])}, and ${describeQuarantines('forgers', forgery[system])}`
  const accepted = (attack: Attack): string => percent(measurements[`${attack}-accepted-share`] ?? 0)
  const mistakes = sum('honestQuarantines')
  const rates = [...new Set(runs.map(({ lieRate }) => percent(lieRate)))]
  const wins = (attack: Attack): string =>
    `${measurements[`points-${attack}-better-rates`]} of the ${rates.length} rates`
  const caught = count('conflict', ({ points }) => points.share === 1)
  const comparison = [
    `The result depends on the lie rate, so we repeated the attacks at ${rates.length} rates from ${rates[0]} to ${rates.at(-1)}. The point system beat hearsay at ${wins('forgery')} against forgeries, and at ${wins('conflict')} against double spends. The point system quarantined every double spender at ${caught} of the ${rates.length} rates.`,
    `${describeRange('conflict', runs)} ${describeRange('forgery', runs)}`,
  ]
  return {
    summary: [
      `At the main lie rate of ${percent(conflict.lieRate)}, hearsay quarantined ${both('ours')}. The point system quarantined ${both('points')}. Times are medians, counted from an attacker’s first lie. ${mistakes === 0 ? 'No honest member was quarantined by another.' : `Honest members wrongly quarantined each other ${counted(mistakes, 'time')}.`}`,
      ...(rates.length > 1 ? comparison : []),
      `At the main lie rate, honest members with hearsay accepted ${accepted('conflict')} of the double spends and ${accepted('forgery')} of the forgeries. A first double spend gets through because each of its payments looks valid alone. The point system let ${percent(conflict.points.remainingShare)} of the double spends through.`,
      'hearsay treats the two lies differently. Two conflicting payments with the attacker’s signature are a proof that every member can check, so one double spend is enough. A forgery is only rejected as invalid, and hearsay waits for at least eight rejected messages before a quarantine. The point system can act after five forgeries in a row, so it can be faster against an attacker that forges often.',
    ],
    measurements: {
      ...measurements,
      'honest-quarantines': sum('honestQuarantines'),
      'honest-delivered-share': sum('delivered') / sum('expected'),
    },
    figures: [
      {
        title: 'Mean time from the first lie to quarantine, where every attacker was quarantined',
        yLabel: 'Seconds',
        isLogarithmic: true,
        ...byLieRate(runs, ({ missed, meanSeconds }) => (missed === 0 ? meanSeconds : undefined)),
      },
      { title: 'Attackers that were quarantined', yLabel: '%', ...byLieRate(runs, ({ share }) => 100 * share) },
    ],
  }
}
