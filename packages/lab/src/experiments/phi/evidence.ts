import { deriveSeed, randomInt } from 'hearsay-common'
import { firstEventTimes } from '../cluster/first-event-times.ts'
import { SwimCluster, type SwimClusterOptions } from '../cluster/swim-cluster.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, meanOf, quantile } from '../measure.ts'

const MEMBERS = 32
const CRASHES = 180
/** How many members of each cluster crash, one at a time. Most of the cluster survives. */
const CRASHES_PER_CLUSTER = 6
const LOSSES = [0, 0.05, 0.1] as const
const QUIET_MS = 300_000
const MIN_QUIET_MS = 5000

type Variant = Pick<SwimClusterOptions, 'swim' | 'accrual'>

/** The rules that apply while a Serf agent is a member: each node probes in its own random order. */
const MEMBERLIST = { pauseToleranceMs: 0 }

/**
 * The settings to compare. The `probes` variants disable heartbeats. The `aggressive` variant sets `acceptablePauseMs`
 * just high enough to tolerate one lost heartbeat.
 */
const VARIANTS = {
  probes: {},
  defaults: { accrual: {} },
  frequent: { accrual: { intervalMs: 200, acceptablePauseMs: 600, minDeviationMs: 50 } },
  aggressive: { accrual: { acceptablePauseMs: 500, minDeviationMs: 50 } },
  'probes, memberlist': { swim: MEMBERLIST },
  'defaults, memberlist': { swim: MEMBERLIST, accrual: {} },
} as const satisfies Readonly<Record<string, Variant>>

/**
 * Measures how much sooner a dead host is detected with heartbeats than with SWIM's probes alone. Also counts the false
 * suspicions caused by heartbeats under packet loss.
 */
export const phiEvidence: Experiment = {
  id: 'phi-evidence',
  title: 'Heartbeats alongside probes: time to suspect a dead host, and the effect of packet loss',
  source:
    'hearsay’s own: packages/hearsay/src/membership/detection/phi/evidence with packages/hearsay/src/membership/swim',
  seconds: 45,
  parameters: {
    members: MEMBERS,
    crashes: CRASHES,
    'loss, %': LOSSES.map((loss) => loss * 100).join(', '),
    'virtual seconds without crashes, per loss rate': QUIET_MS / 1000,
  },
  claims: [
    {
      id: 'suspected-sooner',
      text: 'Under memberlist’s rules, default heartbeats suspect a dead host sooner than probes alone',
      measure: 'defaults, memberlist: first suspicion, relative to probes',
      provenance: 'pilot',
      band: { max: 1 },
    },
    {
      id: 'p99-improves',
      text: 'The improvement is larger at the 99th percentile',
      measure: 'defaults, memberlist: first suspicion, p99, relative to probes',
      provenance: 'pilot',
      band: { max: 0.8 },
    },
    {
      id: 'no-false-suspicion-without-loss',
      text: 'Without packet loss, heartbeats cause no false suspicions',
      measure: 'defaults: false suspicions per member per hour, loss 0 %',
      unit: 'suspicions',
      provenance: 'pilot',
      band: { max: 0 },
    },
    {
      id: 'tolerates-loss',
      text: 'With 5 % loss, heartbeats cause almost no false suspicions',
      measure: 'defaults: false suspicions per member per hour, loss 5 %',
      unit: 'suspicions',
      provenance: 'pilot',
      band: { max: 1.5 },
    },
    {
      id: 'no-false-death',
      text: 'At every loss rate, each falsely suspected member refutes the suspicion in time',
      measure: 'false deaths with heartbeats',
      unit: 'deaths',
      provenance: 'pilot',
      band: { max: 0 },
    },
    {
      id: 'short-pause-false-suspicions',
      text: 'With the shortest pause that tolerates one lost heartbeat, 10 % loss causes many false suspicions',
      measure: 'aggressive: false suspicions per member per hour, loss 10 %',
      unit: 'suspicions',
      provenance: 'pilot',
      band: { min: 5 },
    },
  ],
  run: measure,
}

async function measure({ seed, scale, signal, progress }: RunContext): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const variants = Object.entries(VARIANTS)
  for (const [i, [variant, settings]] of variants.entries()) {
    const clusters: DetectionTimes[][] = []
    for (let left = Math.max(2, Math.round(CRASHES * scale)); left > 0; left -= CRASHES_PER_CLUSTER) {
      clusters.push(measureCrashes(deriveSeed(seed, left), settings, Math.min(CRASHES_PER_CLUSTER, left)))
      await yieldToEventLoop(signal)
    }
    const suspected = clusters.flat().map(({ suspectedMs }) => suspectedMs)
    all[`${variant}: first suspicion, ms`] = meanOfClusters(clusters, ({ suspectedMs }) => suspectedMs)
    all[`${variant}: first suspicion, ms, p99`] = { value: quantile(suspected, 0.99), n: suspected.length }
    all[`${variant}: verdict, ms`] = meanOfClusters(clusters, ({ deadMs }) => deadMs)
    for (const loss of LOSSES) {
      const { suspicions, deaths, datagrams } = measureWithoutCrashes(
        seed,
        settings,
        loss,
        Math.max(MIN_QUIET_MS, QUIET_MS * scale),
      )
      all[`${variant}: false suspicions per member per hour, loss ${loss * 100} %`] = { value: suspicions }
      all[`${variant}: false deaths, loss ${loss * 100} %`] = { value: deaths }
      if (loss === 0) all[`${variant}: datagrams per member per second`] = { value: datagrams }
      await yieldToEventLoop(signal)
    }
    progress((i + 1) / variants.length)
  }
  const deaths = Object.entries(all).filter(([name]) => /^(?!probes).*false deaths/.test(name))
  const sum = deaths.reduce((total, [, { value }]) => total + value, 0)
  return { ...all, ...shares(all), 'false deaths with heartbeats': { value: sum } }
}

/**
 * Averages the values within each cluster, then averages those means. Crashes within one cluster are not independent,
 * so each cluster counts as one sample.
 */
function meanOfClusters(
  clusters: readonly (readonly DetectionTimes[])[],
  timeOf: (detection: DetectionTimes) => number,
): Measurement {
  return meanOf(clusters.map((deaths) => meanOf(deaths.map(timeOf)).value))
}

function shares(all: Measurements): Measurements {
  const entries = ['', ', memberlist'].flatMap((rules) =>
    ['first suspicion', 'first suspicion, p99'].map((name) => {
      const of = name.replace('suspicion', 'suspicion, ms')
      const defaults = all[`defaults${rules}: ${of}`] as Measurement
      const probes = all[`probes${rules}: ${of}`] as Measurement
      return [`defaults${rules}: ${name}, relative to probes`, { value: defaults.value / probes.value }] as const
    }),
  )
  return Object.fromEntries(entries)
}

/** How long after a crash the member is first suspected, and first declared dead. */
interface DetectionTimes {
  readonly suspectedMs: number
  readonly deadMs: number
}

/**
 * Fails `count` hosts one at a time, and measures how long each failure takes to detect. A failed host loses both its
 * process and its network.
 */
function measureCrashes(seed: number, settings: Variant, count: number): DetectionTimes[] {
  const cluster = new SwimCluster({ seed, size: MEMBERS, ...settings })
  const { sim } = cluster
  const suspectedAt = firstEventTimes(cluster, 'member-suspected')
  const deadAt = firstEventTimes(cluster, 'member-gone')
  sim.run(SETTLE_MS)
  return Array.from({ length: count }, (_, victim) => {
    sim.run(randomInt(() => sim.faults.next(), PHASE_MS)) // randomizes the phase relative to probes and heartbeats
    const diedAt = sim.now
    const others = Array.from({ length: MEMBERS }, (__, node) => node).filter((node) => node !== victim)
    sim.network.partition([victim], others)
    cluster.node(victim).crash()
    sim.runUntil(() => deadAt.has(victim), TIMEOUT_MS, 10)
    const since = (at: ReadonlyMap<number, number>): number => (at.get(victim) ?? sim.now) - diedAt
    return { suspectedMs: since(suspectedAt), deadMs: since(deadAt) }
  })
}

const SETTLE_MS = 15_000
const PHASE_MS = 4000
const TIMEOUT_MS = 120_000

/**
 * Runs a cluster without crashes, so that every suspicion is false. Returns the rate of suspicions (per member per
 * hour), the number of members declared dead, and the datagram rate (per member per second).
 */
function measureWithoutCrashes(
  seed: number,
  settings: Variant,
  loss: number,
  ms: number,
): { readonly suspicions: number; readonly deaths: number; readonly datagrams: number } {
  const cluster = new SwimCluster({ seed, size: MEMBERS, network: { loss }, ...settings })
  const { sim } = cluster
  sim.run(SETTLE_MS)
  const suspicions = new Set<string>()
  let deaths = 0
  cluster.onEvent((_node, event) => {
    if (event.type === 'member-gone') deaths++
    if (event.type === 'member-suspected') suspicions.add(`${event.member.node} ${event.member.incarnation}`)
  })
  const before = sim.counters.datagramsSent
  sim.run(ms)
  const memberSeconds = (MEMBERS * ms) / 1000
  const datagrams = (sim.counters.datagramsSent - before) / memberSeconds
  return { suspicions: (suspicions.size / memberSeconds) * 3600, deaths, datagrams }
}
