import { namedSeed, randomFloat, randomInt, Rng } from 'hearsay-common'
import type { MapSetup } from '../../features/sharded-map/history.ts'
import type { Tunables } from '../../../packages/lab/src/sim/shrink.ts'
import { sampleTunables } from './sample-tunables.ts'
import { TUNABLES } from './tunables.ts'

export const SECOND = 1000
export const MINUTE = 60_000
export const HOUR = 3_600_000
export const DAY = 86_400_000
/** How long a store remembers a deletion, according to the documentation. */
export const HORIZON_MS: number = 31 * DAY

/** The faults that make nodes unreachable for a time, without ending any process. */
const ABSENCES = ['partition', 'one-way partition', 'pause'] as const
/** The faults after which every member can still be reached through another, in a cluster of three or more. */
const PARTIAL_PARTITIONS = ['broken link', 'bridge', 'one-way link', 'flapping link'] as const
const CHANGES_IN_PARTITIONS = ['start in a partition', 'leave in a partition', 'replacement in a partition'] as const
const BAD_LINKS = ['packet loss', 'heavy loss', 'slow links'] as const
const DISK_FAULTS = ['full disk', 'failing disk'] as const
/** The faults that only a run without a workload has, because no other guarantee says what they allow. */
const OVERLOADS = ['slow CPU', 'held packets', 'corruption', 'blocked streams'] as const

/** The other faults of a run with messages. */
const PROCESS_FAULTS = [
  'kill during leave',
  'crash',
  'power cut',
  'graceful leave',
  'rolling replacement',
  'name reuse',
  'address reuse',
  'mass scale-down',
  'late joiner',
  'late subscriber',
  'quiet publishers',
  'slow subscriber',
  'cold connections',
  'clock jump',
] as const

const MESSAGE_FAULTS: readonly FaultKind[] = [
  ...ABSENCES,
  ...PARTIAL_PARTITIONS,
  ...CHANGES_IN_PARTITIONS,
  ...BAD_LINKS,
  ...DISK_FAULTS,
  ...PROCESS_FAULTS,
]

/** The faults that consist of several steps, and have a round to themselves. */
const SCENARIOS = ['limits', 'restored backup', 'long downtime', 'long isolation', 'shutdown'] as const
/** The other faults that only a run with state has. */
const STATE_FAULTS = ['deploys', 'short jobs', 'wrong clock', 'lost disks', 'paused holders'] as const

export type StateFaultKind = (typeof SCENARIOS | typeof STATE_FAULTS)[number]
export type NetworkFaultKind = Exclude<
  (typeof ABSENCES | typeof PARTIAL_PARTITIONS | typeof CHANGES_IN_PARTITIONS | typeof BAD_LINKS)[number],
  'pause'
>
export type FaultKind =
  | (typeof PROCESS_FAULTS | typeof DISK_FAULTS | typeof OVERLOADS)[number]
  | 'pause'
  | NetworkFaultKind
  | StateFaultKind

/** The faults that a round can contain. */
export const FAULT_KINDS: readonly FaultKind[] = [...MESSAGE_FAULTS, ...OVERLOADS, ...STATE_FAULTS, ...SCENARIOS]

/**
 * The features that the applications use in each workload. The anti-entropy of a store keeps connections warm, and triples
 * the cost, so most runs with messages have none.
 */
const WORKLOADS = {
  membership: [],
  messages: ['messages', 'catalog'],
  mixed: ['messages', 'some state'],
  state: ['some state', 'all state'],
  sharding: ['sharding'],
  everything: ['messages', 'catalog', 'some state', 'all state', 'sharding', 'mailbox'],
} as const
type Feature = (typeof WORKLOADS)[keyof typeof WORKLOADS][number]

/** Returns whether the applications of a run use a feature. */
export function uses({ workload }: Plan, feature: Feature): boolean {
  return (WORKLOADS[workload] as readonly Feature[]).includes(feature)
}

/** One fault. Its victims are chosen when it starts, from its own `seed`, so removing another fault changes little. */
export interface Fault {
  readonly kind: FaultKind
  /** The faults of one round overlap. The cluster must recover after each round. */
  readonly round: number
  /** The start, counted from the start of the round. */
  readonly afterMs: number
  /** How long the fault lasts, or how long its victim stays down. */
  readonly durationMs: number
  /** Whether the middle of that time is skipped with `net.fastForward()`. */
  readonly isFastForwarded: boolean
  readonly seed: number
}

/** Everything that determines a run. */
export interface Plan {
  readonly seed: number
  readonly nodes: number
  readonly latencyMs: number
  readonly mtu: number | undefined
  readonly isEncrypted: boolean
  /** Whether the nodes run in strict mode, which implies encryption. */
  readonly isStrict?: boolean
  readonly workload: keyof typeof WORKLOADS
  /** Whether the ring and the singleton need a quorum, as they do by default. */
  readonly hasQuorum?: boolean
  /** If set, a `sharding` run uses a sharded map instead of the ring, the singleton and the cache. */
  readonly map?: MapSetup
  /** Whether each node has other settings than the next. */
  readonly hasMixedSettings?: boolean
  /** The settings that have extreme values on all nodes. Only a run without a workload has any. */
  readonly tunables?: Tunables
  /** Whether the nodes have a gauge. Each round then takes a minute longer. */
  readonly hasGauges: boolean
  readonly regions: number
  readonly faults: readonly Fault[]
}

/**
 * Durations on both sides of the default limits: the probe timeout (0.5 s), suspicion (4 to 24 s), the stream timeout
 * (10 s), gossip to the dead and blocking subscribers (30 s), retention and idle connections (60 s), and intents (5 min).
 */
const SHORT_MS = [0.3, 2, 6, 13, 27, 35, 52, 70, 100, 140].map((seconds) => seconds * SECOND)
/** Likewise for intents, TCP's retransmissions (15 min), and reaping and tombstones (24 h). */
const LONG_MS = [4 * MINUTE, 7 * MINUTE, 20 * MINUTE, 2 * HOUR, 22 * HOUR, 27 * HOUR, 72 * HOUR, 168 * HOUR]
/** The faults that can last that long. */
const LONG_KINDS: ReadonlySet<FaultKind> = new Set([...ABSENCES, 'crash', 'power cut'])
/** A fault is fast-forwarded if running it in full would take more node-milliseconds than this. */
const MAX_NODE_MS = 30 * MINUTE
/** One in this many seeds runs every second of a partition of more than a day. */
const FULL_DAY_EVERY = 360
const FULL_DAY_SEED = 20
/** The workloads of consecutive seeds. */
const CYCLE: readonly Plan['workload'][] = [
  ...(['sharding', 'messages', 'membership', 'state', 'sharding', 'messages'] as const),
  ...(['everything', 'state', 'messages', 'sharding', 'mixed', 'state'] as const),
]
/** One in this many seeds has more than 32 members. It has no factor in common with the length of the cycle. */
const LARGE_EVERY = 59
/** Durations on both sides of reaping (24 h) and the tombstone horizon. */
const SCENARIO_MS = [10 * SECOND, 2 * DAY, 26 * DAY, 35 * DAY, 35 * DAY, 70 * DAY, 200 * DAY]
/** The faults that can overlap in a run with state, and that end no process without `leave()`. */
const GRACEFUL_FAULTS: readonly FaultKind[] = [
  'deploys',
  'deploys',
  'short jobs',
  'wrong clock',
  'rolling replacement',
  'graceful leave',
  'late joiner',
]
const ROUGH_FAULTS: readonly FaultKind[] = [
  ...ABSENCES,
  ...PARTIAL_PARTITIONS,
  ...CHANGES_IN_PARTITIONS,
  ...BAD_LINKS,
  ...DISK_FAULTS,
  ...DISK_FAULTS,
  'paused holders',
  'paused holders',
  'kill during leave',
  'crash',
  'power cut',
  'lost disks',
  'mass scale-down',
]
/** The faults of a run with sharding during which every node stays reachable until it has left. */
const PLANNED_CHANGES: readonly FaultKind[] = [
  'deploys',
  'short jobs',
  'rolling replacement',
  'graceful leave',
  'late joiner',
  'clock jump',
]
/** Those that can also end nodes without warning. */
const CRASHES: readonly FaultKind[] = [
  'crash',
  'power cut',
  'kill during leave',
  'address reuse',
  'name reuse',
  'mass scale-down',
]
/** The groups from which the first fault of a round with sharding comes. */
const SHARDING_FAULTS: readonly (readonly FaultKind[])[] = [
  PLANNED_CHANGES,
  CRASHES,
  ABSENCES,
  PARTIAL_PARTITIONS,
  PARTIAL_PARTITIONS,
  CHANGES_IN_PARTITIONS,
  [...BAD_LINKS, 'cold connections'],
]

/** What an operator or an application does on purpose. */
const OPERATIONS: readonly FaultKind[] = [
  'deploys',
  'short jobs',
  'rolling replacement',
  'graceful leave',
  'late joiner',
  'late subscriber',
  'quiet publishers',
  'slow subscriber',
  'limits',
]
/** The kinds that can consist of more than one fault. */
const MULTIPLE: readonly FaultKind[] = [
  ...CHANGES_IN_PARTITIONS,
  'mass scale-down',
  'lost disks',
  ...SCENARIOS,
  'paused holders',
]

/** Returns whether nothing goes wrong in a round. Such a round has no excuses. */
export function isGraceful(faults: readonly Fault[]): boolean {
  return faults.every(({ kind }) => OPERATIONS.includes(kind))
}

/** Returns whether a round has a fault together with another fault or operation. Only then may it need an operator. */
export function mayNeedOperator(faults: readonly Fault[]): boolean {
  return !isGraceful(faults) && (faults.length > 1 || faults.some(({ kind }) => MULTIPLE.includes(kind)))
}

/** Returns a random item. */
export function pick<T>(items: readonly T[], random: () => number): T {
  return items[randomInt(random, items.length)] as T
}

/** Returns a generator of random 32-bit integers that is independent of those with other names. */
export function randomStream(seed: number, name: string): () => number {
  const rng = new Rng(namedSeed(seed, name))
  return () => rng.next()
}

/** Returns the plan of a seed. An eighth of the runs use strict mode, which costs 1.7 times as much. */
export function planOf(seed: number): Plan {
  const random = randomStream(seed, 'plan')
  const workload = CYCLE[seed % CYCLE.length] as Plan['workload']
  const plan = PLANNERS[workload](seed, random)
  if (seed % FULL_DAY_EVERY === FULL_DAY_SEED) return plan
  const hasMixedSettings = plan.tunables === undefined && randomInt(random, 4) === 0
  if (seed % LARGE_EVERY === 0) return { ...enlarged(plan, random), hasMixedSettings }
  return { ...plan, hasMixedSettings, isStrict: plan.tunables === undefined && randomInt(random, 8) === 0 }
}

const PLANNERS: Readonly<Record<Plan['workload'], (seed: number, random: () => number) => Plan>> = {
  membership: membershipPlanOf,
  messages: (seed, random) => messagePlanOf(seed, 'messages', random),
  mixed: (seed, random) => messagePlanOf(seed, 'mixed', random),
  state: statePlanOf,
  sharding: shardingPlanOf,
  everything: everythingPlanOf,
}

/** Above 32 members, state exchanges slow down, and stores no longer know every peer. One short round has to do. */
function enlarged(plan: Plan, random: () => number): Plan {
  const kinds: readonly FaultKind[] = [...ABSENCES, ...PARTIAL_PARTITIONS, ...CHANGES_IN_PARTITIONS, 'crash']
  const hasState = uses(plan, 'some state')
  const first = pick(hasState ? (['paused holders', 'start in a partition'] as const) : kinds, random)
  const faults = [first, 'late joiner' as const].map((kind) => faultOf(kind, 0, [13 * SECOND, 27 * SECOND], random))
  const workload = hasState ? 'mixed' : plan.workload
  return {
    ...plan,
    nodes: 33 + randomInt(random, 4),
    workload,
    hasQuorum: workload === 'sharding',
    hasGauges: false,
    faults,
  }
}

function faultOf(kind: FaultKind, round: number, durations: readonly number[], random: () => number): Fault {
  const durationMs = Math.round(pick(durations, random) * (0.92 + 0.16 * randomFloat(random)))
  const afterMs = randomInt(random, 5 * SECOND)
  return { kind, round, afterMs, durationMs, isFastForwarded: durationMs > 3 * MINUTE, seed: random() }
}

function networkOf(random: () => number): Pick<Plan, 'latencyMs' | 'mtu' | 'isEncrypted' | 'hasGauges' | 'regions'> {
  const latencyMs = pick([0.2, 1, 1, 5, 20], random)
  return { latencyMs, mtu: undefined, isEncrypted: randomInt(random, 8) === 0, hasGauges: false, regions: 1 }
}

/** Many faults overlap, and about a quarter of the tunables have extreme values. */
function membershipPlanOf(seed: number, random: () => number): Plan {
  const kinds = [...ABSENCES, ...PARTIAL_PARTITIONS, ...BAD_LINKS, ...OVERLOADS, ...OVERLOADS, ...CRASHES]
  const faults = Array.from({ length: 2 + randomInt(random, 8) }, () => ({
    ...faultOf(pick(kinds, random), 0, SHORT_MS.slice(0, 6), random),
    afterMs: randomInt(random, 40 * SECOND),
  }))
  const network = { ...networkOf(random), latencyMs: pick([0.2, 1, 5], random) }
  const nodes = pick([3, 4, 5, 8, 12, 20], random)
  return { seed, nodes, ...network, workload: 'membership', tunables: sampleTunables(seed, TUNABLES), faults }
}

/** All features share the nodes and their connections. */
function everythingPlanOf(seed: number, random: () => number): Plan {
  const kinds = [
    ...MESSAGE_FAULTS,
    ...PARTIAL_PARTITIONS,
    ...DISK_FAULTS,
    'deploys' as const,
    'paused holders' as const,
  ]
  const faults = [0, 0, 1, 1].map((round) => faultOf(pick(kinds, random), round, SHORT_MS.slice(1, 5), random))
  return {
    seed,
    nodes: pick([3, 3, 3, 4], random),
    ...networkOf(random),
    workload: 'everything',
    hasQuorum: true,
    faults,
  }
}

/** Most clusters are small, because they are cheap and lose a larger share to each fault. */
function messagePlanOf(seed: number, workload: 'messages' | 'mixed', random: () => number): Plan {
  const oneIn = (count: number): boolean => randomInt(random, count) === 0
  const nodes = oneIn(20) ? pick([13, 16, 19], random) : pick([3, 3, 3, 4, 4, 5, 5, 6, 7, 9], random)
  const plan = {
    seed,
    nodes,
    latencyMs: pick([0.2, 1, 1, 5, 20], random),
    mtu: oneIn(5) ? pick([1000, 1280], random) : undefined,
    isEncrypted: oneIn(4),
    workload,
    hasGauges: false,
    regions: 1,
  } as const
  if (seed % FULL_DAY_EVERY === FULL_DAY_SEED) {
    const day = { round: 0, afterMs: 0, durationMs: 25 * HOUR, isFastForwarded: false, seed }
    return { ...plan, nodes: 3, isEncrypted: false, workload: 'messages', faults: [{ kind: 'partition', ...day }] }
  }
  const rounds = nodes > 6 ? 1 : nodes > 3 || workload === 'mixed' ? 2 : 3
  return { ...plan, faults: Array.from({ length: rounds }, (_, round) => roundOf(round, nodes, random)).flat() }
}

/** Returns a small plan with one fault. */
export function planWith(kind: FaultKind, seconds: number, changes: Partial<Plan> = {}): Plan {
  const durationMs = seconds * SECOND
  const faults = [{ kind, round: 0, afterMs: SECOND, durationMs, isFastForwarded: durationMs > HOUR, seed: 1 }]
  const network = { nodes: 3, latencyMs: 1, mtu: undefined, isEncrypted: false, regions: 1 }
  return { seed: 1, ...network, workload: 'messages', hasGauges: false, faults, ...changes }
}

/** Returns a plan with one more fault in its first round. */
export function withFault(plan: Plan, kind: FaultKind, afterMs: number, durationMs: number): Plan {
  const fault = { kind, round: 0, afterMs, durationMs, isFastForwarded: false, seed: plan.faults.length + 1 }
  return { ...plan, faults: [...plan.faults, fault] }
}

/** A quarter of these runs has only graceful faults, after which all stock must be sellable. */
function statePlanOf(seed: number, random: () => number): Plan {
  const isGentle = randomInt(random, 4) === 0
  const nodes = pick([2, 3, 3, 3, 4, 4, 5, 7], random)
  return {
    seed,
    nodes,
    ...networkOf(random),
    workload: 'state',
    hasGauges: randomInt(random, 5) === 0,
    regions: pick([1, 1, 2, 3], random),
    faults: (nodes > 4 ? [0] : nodes > 3 ? [0, 1] : [0, 1, 2]).flatMap((round) =>
      stateRoundOf(round, isGentle, random),
    ),
  }
}

/** A third of these runs use a map, in place of the ring, the singleton and the cache. Planned changes overlap the other faults. */
export function shardingPlanOf(seed: number, random: () => number): Plan {
  const hasMap = randomInt(random, 3) === 0
  const nodes = pick([2, 3, 3, 3, 4, 4, 5, 5, 7], random)
  const faults = (nodes > 5 ? [0] : [0, 1]).flatMap((round) => {
    const group = pick(SHARDING_FAULTS, random)
    const others = [...PLANNED_CHANGES, ...PLANNED_CHANGES, ...(group === PLANNED_CHANGES ? [] : CRASHES), ...group]
    return Array.from({ length: pick([1, 2, 2, 3], random) }, (_, i) => {
      const isLong = i === 0 && group === ABSENCES && randomInt(random, 3) === 0
      const kinds = i === 0 ? group : others
      return faultOf(pick(kinds, random), round, isLong ? LONG_MS : SHORT_MS.slice(0, 7), random)
    })
  })
  return {
    seed,
    nodes,
    ...networkOf(random),
    workload: 'sharding',
    hasQuorum: true,
    ...(hasMap && { map: { backups: 1, requireQuorum: true } }),
    regions: pick([1, 1, 2], random),
    faults,
  }
}

function stateRoundOf(round: number, isGentle: boolean, random: () => number): Fault[] {
  const fault = (kind: FaultKind, durations: readonly number[]): Fault => faultOf(kind, round, durations, random)
  if (randomInt(random, isGentle ? 4 : 3) === 0) {
    const kinds = isGentle ? (['limits', 'long isolation'] as const) : [...SCENARIOS, 'long downtime' as const]
    const kind = pick([...kinds, 'wrong clock' as const], random)
    return [fault(kind, kind === 'limits' ? [0] : SCENARIO_MS)]
  }
  return Array.from({ length: pick([1, 2, 2, 3], random) }, () => {
    const kinds = isGentle || randomInt(random, 3) === 0 ? GRACEFUL_FAULTS : ROUGH_FAULTS
    return fault(pick(kinds, random), SHORT_MS.slice(0, 5))
  })
}

function roundOf(round: number, nodes: number, random: () => number): Fault[] {
  return Array.from({ length: pick([1, 1, 2, 2, 3], random) }, (_, i) => {
    const kind = pick(
      i === 0 ? pick([ABSENCES, ABSENCES, PARTIAL_PARTITIONS, MESSAGE_FAULTS, MESSAGE_FAULTS], random) : MESSAGE_FAULTS,
      random,
    )
    const isLong = i === 0 && LONG_KINDS.has(kind) && randomInt(random, 3) === 0
    const durationMs = Math.round(pick(isLong ? LONG_MS : SHORT_MS, random) * (0.92 + 0.16 * randomFloat(random)))
    const afterMs = randomInt(random, i === 0 ? 3 * SECOND : 30 * SECOND)
    const isFastForwarded = isLong && durationMs * nodes > MAX_NODE_MS
    return { kind, round, afterMs, durationMs, isFastForwarded, seed: random() }
  })
}
