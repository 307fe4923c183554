import { namedSeed, randomFloat, randomInt, Rng } from '../../packages/hearsay/src/base/rng.ts'

export const SECOND = 1000
export const MINUTE = 60_000
export const HOUR = 3_600_000

/** The faults that make nodes unreachable for a time, without ending any process. */
export const ABSENCES = ['partition', 'one-way partition', 'pause'] as const

/** The faults that a round can contain. */
export const FAULT_KINDS = [
  'partition',
  'one-way partition',
  'pause',
  'packet loss',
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

export type FaultKind = (typeof FAULT_KINDS)[number]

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
  /** Whether the nodes open a store and CRDTs. Their anti-entropy keeps connections warm, and triples the cost. */
  readonly hasReplicas: boolean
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
const FULL_DAY_EVERY = 300
const FULL_DAY_SEED = 20

/** Returns a random item. */
export function pick<T>(items: readonly T[], random: () => number): T {
  return items[randomInt(random, items.length)] as T
}

/** Returns a generator of random 32-bit integers that is independent of those with other names. */
export function randomStream(seed: number, name: string): () => number {
  const rng = new Rng(namedSeed(seed, name))
  return () => rng.next()
}

/** Returns the plan of a seed. Most clusters are small, because they are cheap and lose a larger share to each fault. */
export function planOf(seed: number): Plan {
  const random = randomStream(seed, 'plan')
  const oneIn = (count: number): boolean => randomInt(random, count) === 0
  const nodes = oneIn(12) ? pick([13, 16, 19, 23, 27, 30], random) : pick([3, 3, 3, 4, 4, 5, 5, 6, 7, 9], random)
  const plan = {
    seed,
    nodes,
    latencyMs: pick([0.2, 1, 1, 5, 20], random),
    mtu: oneIn(5) ? pick([1000, 1280], random) : undefined,
    isEncrypted: oneIn(4),
    hasReplicas: oneIn(3),
  }
  if (seed % FULL_DAY_EVERY === FULL_DAY_SEED) {
    const day = { round: 0, afterMs: 0, durationMs: 25 * HOUR, isFastForwarded: false, seed }
    return { ...plan, nodes: 3, isEncrypted: false, hasReplicas: false, faults: [{ kind: 'partition', ...day }] }
  }
  const rounds = nodes > 9 ? 1 : nodes > 5 ? 2 : 3
  return { ...plan, faults: Array.from({ length: rounds }, (_, round) => roundOf(round, nodes, random)).flat() }
}

function roundOf(round: number, nodes: number, random: () => number): Fault[] {
  return Array.from({ length: pick([1, 1, 2, 2, 3], random) }, (_, i) => {
    const kind = pick(i === 0 && randomInt(random, 2) === 0 ? ABSENCES : FAULT_KINDS, random)
    const isLong = i === 0 && LONG_KINDS.has(kind) && randomInt(random, 3) === 0
    const durationMs = Math.round(pick(isLong ? LONG_MS : SHORT_MS, random) * (0.92 + 0.16 * randomFloat(random)))
    const afterMs = randomInt(random, i === 0 ? 3 * SECOND : 30 * SECOND)
    const isFastForwarded = isLong && durationMs * nodes > MAX_NODE_MS
    return { kind, round, afterMs, durationMs, isFastForwarded, seed: random() }
  })
}
