import { encodeUtf8, Rng, SipHash } from 'hearsay-common'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { KargerRing } from './karger-ring.ts'

/** The hash function. It uses the same key as go-maglev, so that the lookup tables can be compared. */
const HASH = new SipHash(Uint8Array.of(0xbe, 0xba, 0xfe, 0xca, 0xef, 0xbe, 0xad, 0xde, 0, 0, 0, 0, 0, 0, 0, 0))

/** A backend's preference order for slots: `offset`, `offset + skip`, and so on. */
export interface Preference {
  readonly offset: number
  readonly skip: number
}

/** Returns the order in which a backend tries the slots of a table. `size` must be prime. */
export function preferenceOf(name: string, size: number): Preference {
  const [low, high] = HASH.hash64(encodeUtf8(name))
  return { offset: high % size, skip: (low % (size - 1)) + 1 }
}

/**
 * Builds a Maglev table, which maps each slot to a backend index (Eisenbud et al., 2016). The backends take turns, and
 * each claims the free slot that it prefers most. An `undefined` entry in `backends` stands for a failed backend. At
 * least one backend must be live.
 */
export function maglevTable(backends: readonly (Preference | undefined)[], size: number): Int16Array {
  const table = new Int16Array(size).fill(-1)
  const turns = backends.flatMap((backend, index) =>
    backend ? [{ index, slot: backend.offset, skip: backend.skip }] : [],
  )
  for (let filled = 0; filled < size; filled++) {
    const turn = turns[filled % turns.length] as (typeof turns)[number]
    while (table[turn.slot] !== -1) turn.slot = (turn.slot + turn.skip) % size
    table[turn.slot] = turn.index
  }
  return table
}

/** The high 32 bits of jump hash's 64-bit multiplier, 2862933555777941757. */
const HIGH = 0x27bb2ee6
const LOW = 0x87b0b0fd

/**
 * Returns the bucket of a 64-bit key, from 0 to `buckets - 1` (Lamping and Veach, 2014). The key is passed as two
 * 32-bit words, because slow BigInt arithmetic would distort the speed comparison.
 */
export function jumpHash(keyHigh: number, keyLow: number, buckets: number): number {
  let high = keyHigh
  let low = keyLow
  let bucket = 0
  for (let next = 0; next < buckets; next = Math.floor((bucket + 1) * (0x80000000 / ((high >>> 1) + 1)))) {
    bucket = next
    const carry = Math.floor(((low >>> 16) * LOW + Math.floor(((low & 0xffff) * LOW + 1) / 0x10000)) / 0x10000)
    high = (Math.imul(high, LOW) + Math.imul(low, HIGH) + carry) >>> 0
    low = (Math.imul(low, LOW) + 1) >>> 0
  }
  return bucket
}

/**
 * The standard deviation of a node's load on a hash ring, keyed by the number of points per node (Lamping and Veach).
 */
const DEVIATIONS = { 1: 0.9979, 10: 0.3152, 100: 0.0997, 1000: 0.0316 }
/**
 * Results from the Maglev paper, by table size. The fields `karger` and `rendezvous` hold the spare capacity that each
 * algorithm needs with 1,000 backends, in percent.
 */
const TABLES = [
  { size: 65_537, karger: 29.7, rendezvous: 49.5, runs: 20 },
  { size: 655_373, karger: 10.3, rendezvous: 12.3, runs: 4 },
]
const NODES = 100
const BACKENDS = 1000
const FAILURES = 10
const KEYS = 100_000

/**
 * The hashing algorithms by name. Each takes the nodes' seeds, and returns a function that maps a key's hash to a node
 * index.
 */
const ALGORITHMS: Readonly<Record<string, (seeds: readonly number[]) => (hash: number) => number>> = {
  ring: (seeds) => {
    const ring = new KargerRing(seeds, () => 1000)
    return (hash) => ring.owner(hash)
  },
  jump: (seeds) => (hash) => jumpHash(0, hash, seeds.length),
  rendezvous: (seeds) => (hash) => rendezvous(seeds, hash),
}

/**
 * Reproduces the published results for four consistent hashing algorithms: how evenly they spread keys, and how many
 * keys move.
 */
export const consistentHashing: Experiment = {
  id: 'consistent-hashing',
  title: 'Consistent hashing: the balance of rings, rendezvous hashing and Maglev, and the keys that a change moves',
  source:
    'Lamping, Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014; Eisenbud et al., "Maglev", NSDI 2016, section 5.3',
  seconds: 20,
  parameters: {
    balance: `${NODES} nodes`,
    movement: `an 11th node joins; ${KEYS} keys`,
    tables: `${BACKENDS} backends, of which ${FAILURES} fail`,
  },
  claims: [
    ...Object.entries(DEVIATIONS).map(([points, published]) =>
      near(
        `deviation-${points}`,
        `Ring with ${points} points per node: standard deviation of load/mean`,
        published,
        0.04 * published,
      ),
    ),
    ...Object.keys(ALGORITHMS).flatMap((name) => [
      near(`moved-${name}`, `Share of the keys that an 11th node takes (${name})`, 0.0909, 0.02 / 11),
      near(`strayed-${name}`, `Keys that move between two old nodes (${name})`, 0, 0),
    ]),
    ...TABLES.flatMap(({ size, karger, rendezvous: published }): Claim[] => [
      near(`karger-${size}`, `Ring with ${size} points, nearest point: overprovisioning in percent`, karger, 4),
      {
        ...near(`karger-next-${size}`, `Ring with ${size} points, next point: overprovisioning in percent`, karger, 4),
        informative:
          'the paper does not say how its ring assigns keys, and only the nearest point fits both of its figures',
      },
      {
        ...near(`rendezvous-${size}`, `Rendezvous table with ${size} slots: overprovisioning in percent`, published, 4),
        ...(size === 65_537 && { informative: 'single tables vary by 5 points around the expected 42.5' }),
      },
      near(`maglev-${size}`, `Maglev table with ${size} slots: most minus fewest slots of a backend`, 1, 0),
    ]),
    {
      ...near('rendezvous-expected', 'Rendezvous table with 65537 slots: the maximum of 1,000 binomials', 42.5, 4),
      measure: 'rendezvous-65537',
      provenance: 'formula',
    },
    {
      id: 'disruption',
      text: 'Maglev, 655373 slots: percent that change when 1 % of the backends fail',
      measure: 'disruption-655373',
      provenance: 'pilot',
      band: { min: 1.01, max: 2 },
    },
    {
      id: 'disruption-falls',
      text: 'Maglev: that share, relative to the share with 65537 slots',
      measure: 'disruption-falls',
      provenance: 'source',
      band: { max: 0.99 },
    },
  ],
  run: measure,
}

function near(id: string, text: string, published: number, tolerance: number): Claim {
  const band = { min: published - tolerance, max: published + tolerance }
  return { id, text, measure: id, published, provenance: 'source', band }
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 13)
  const measured: Record<string, Measurement> = {}
  for (const points of Object.keys(DEVIATIONS).map(Number)) {
    const variances = await runner.run(Math.min(400, 60_000 / points), 2, (_, seed) => {
      const loads = new KargerRing(seedsOf(NODES, seed), () => points).loads()
      return meanOf(loads.map((load) => (load - 1) * (load - 1))).value
    })
    measured[`deviation-${points}`] = { value: Math.sqrt(meanOf(variances).value), n: variances.length }
  }
  for (const [name, create] of Object.entries(ALGORITHMS)) {
    const runs = await runner.run(40, 2, (_, seed) => {
      const seeds = seedsOf(11 + KEYS, seed)
      const before = create(seeds.slice(0, 10))
      const after = create(seeds.slice(0, 11))
      const moved = seeds.slice(11).filter((hash) => before(hash) !== after(hash))
      return { moved: moved.length / KEYS, strayed: moved.filter((hash) => after(hash) !== 10).length }
    })
    measured[`moved-${name}`] = meanOf(runs.map(({ moved }) => moved))
    measured[`strayed-${name}`] = maxOf(runs.map(({ strayed }) => strayed))
  }
  for (const { size, runs } of TABLES) {
    const rings = await runner.run(runs, 1, (_, seed) => {
      const ring = new KargerRing(seedsOf(BACKENDS, seed), () => Math.floor(size / BACKENDS))
      return { nearest: excess(ring.loads('nearest')), next: excess(ring.loads()) }
    })
    measured[`karger-${size}`] = meanOf(rings.map(({ nearest }) => nearest))
    measured[`karger-next-${size}`] = meanOf(rings.map(({ next }) => next))
    const tables = await runner.run(runs, 1, (_, seed) => {
      const seeds = seedsOf(BACKENDS, seed)
      return excess(slotCounts(seedsOf(size, seed + 1).map((slot) => rendezvous(seeds, slot))))
    })
    measured[`rendezvous-${size}`] = meanOf(tables)
    const maglev = await runner.run(runs, 1, (_, seed) => maglevTrial(size, seed))
    measured[`maglev-${size}`] = maxOf(maglev.map(({ spread }) => spread))
    measured[`disruption-${size}`] = meanOf(maglev.map(({ changed }) => changed))
  }
  const [small = 0, large = 0] = TABLES.map(({ size }) => measured[`disruption-${size}`]?.value)
  return { ...measured, 'disruption-falls': { value: large / small } }
}

function maglevTrial(size: number, seed: number): { spread: number; changed: number } {
  const backends = seedsOf(BACKENDS, seed).map((name) => preferenceOf(String(name), size))
  const before = maglevTable(backends, size)
  const after = maglevTable(
    backends.map((backend, i) => (i % (BACKENDS / FAILURES) === 0 ? undefined : backend)),
    size,
  )
  const counts = slotCounts(before)
  const changed = (100 * before.filter((backend, slot) => backend !== after[slot]).length) / size
  return { spread: Math.max(...counts) - Math.min(...counts), changed }
}

/** Returns the index of the node with the highest score for a key (Thaler and Ravishankar, 1998). */
function rendezvous(seeds: readonly number[], hash: number): number {
  let best = 0
  let bestScore = Number.NEGATIVE_INFINITY
  for (let node = 0; node < seeds.length; node++) {
    const mixed = Math.imul((seeds[node] as number) ^ hash, 0x85ebca6b)
    const score = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35)
    if (score > bestScore) {
      best = node
      bestScore = score
    }
  }
  return best
}

function seedsOf(count: number, seed: number): number[] {
  const random = new Rng(seed)
  return Array.from({ length: count }, () => random.next())
}

function slotCounts(table: Iterable<number>): number[] {
  const counts = Array.from({ length: BACKENDS }, () => 0)
  for (const backend of table) counts[backend] = (counts[backend] as number) + 1
  return counts
}

/** Returns how far the highest load is above the mean, in percent. */
function excess(loads: readonly number[]): number {
  return 100 * (Math.max(...loads) / meanOf(loads).value - 1)
}
