import { Rng } from '../packages/hearsay/src/base/rng.ts'
import {
  AnyAnswerer,
  type Answerer,
  type Asker,
  AutoAsker,
  type Choice,
  CodedSet,
  type Item,
  ItemSet,
  MerkleAsker,
  RangeAnswerer,
  RangeAsker,
  RatelessAsker,
  Reconciler,
} from '../packages/hearsay/src/protocols/state/index.ts'

/** What to reconcile. */
export interface ReconcilePlan {
  /** Ids of 32 bytes that each side has. */
  readonly keys: number
  /** How many differ: half of them are missing on each side. Growing. */
  readonly differences: readonly number[]
}

/** What one method cost. */
export interface MethodFigures {
  /** In both directions. */
  readonly bytes: number
  readonly roundTrips: number
  /** Of both sides together. */
  readonly cpuMs: number
}

/** All methods on the same two sets. */
export interface DifferenceFigures {
  readonly difference: number
  readonly methods: Readonly<Record<MethodName, MethodFigures>>
  readonly choice: Choice
  /** Coded symbols for each symbol that differs. */
  readonly symbolOverhead: number
  /** A repair as Cassandra does it. */
  readonly wholeLeaves: LeafRepairFigures
}

/** Bytes of a repair that compares the leaves of a tree and streams all keys of those that differ, in both directions. */
export interface LeafRepairFigures {
  /** The leaves' hashes, which one side sends. */
  readonly treeBytes: number
  readonly streamedBytes: number
}

/** What it costs to keep what the methods need. */
export interface UpkeepFigures {
  readonly updateNs: number
  readonly rebuildMs: number
}

/** Everything that was measured. */
export interface ReconcileFigures {
  readonly keys: number
  readonly tree: UpkeepFigures
  readonly codedSymbols: UpkeepFigures
  readonly cases: readonly DifferenceFigures[]
}

export type MethodName = 'merkle' | 'ranges' | 'rateless' | 'auto'

const KEY = Uint8Array.from({ length: 16 }, (_, i) => i)
const ID_BYTES = 32
/** Cassandra's tree has at most 2^15 leaves, of 32 bytes each. Smaller sets get fewer, so that as many keys share one. */
const MAX_LEAVES = 32_768
const KEYS_PER_LEAF = 30
/** Writes that are timed. */
const UPDATES = 10_000

/** Two sets that drift apart, reconciled by every method at each difference. */
export function measureReconcile(
  { keys, differences }: ReconcilePlan,
  progress: (text: string) => void,
): ReconcileFigures {
  const items = new ItemSource(1)
  const common = items.take(keys)
  progress(`two sets of ${keys} keys`)
  const [ours, theirs] = [new ItemSet(), new ItemSet()]
  const rebuildMs = cpuMs(() => common.forEach((item) => ours.add(item)))
  for (const item of common) theirs.add(item)
  const tree = { rebuildMs, updateNs: updateNs(ours, common, items) }
  const [coded, other] = [new CodedSet(ours, KEY), new CodedSet(theirs, KEY)]
  const most = Math.min(coded.maxSymbols, Math.ceil(1.4 * (differences.at(-1) ?? 0)) + 1024)
  const codedMs = cpuMs(() => coded.at(coded.version, 0, most))
  other.at(other.version, 0, most)
  const codedSymbols = { rebuildMs: codedMs, updateNs: Math.max(0, updateNs(ours, common, items) - tree.updateNs) }
  const sides = { coded, answerer: new AnyAnswerer(other), theirs, missing: [] as Item[], surplus: [] as Item[] }
  const cases = differences.map((difference) => {
    progress(`difference ${difference}`)
    for (let i = sides.missing.length + sides.surplus.length; i < difference; i++) {
      const [item] = items.take(1) as [Item]
      if (i % 2 === 0) theirs.add(item)
      else ours.add(item)
      sides[i % 2 === 0 ? 'missing' : 'surplus'].push(item)
    }
    return measureDifference(sides, keys)
  })
  return { keys, tree, codedSymbols, cases }
}

interface Sides {
  readonly coded: CodedSet
  readonly answerer: Answerer
  readonly theirs: ItemSet
  /** What only the other side has. */
  readonly missing: readonly Item[]
  /** What only this side has. */
  readonly surplus: readonly Item[]
}

function measureDifference(sides: Sides, keys: number): DifferenceFigures {
  const { coded, missing, surplus } = sides
  const auto = new AutoAsker(coded)
  const rateless = new RatelessAsker(coded)
  const methods = {
    merkle: measureMethod(new MerkleAsker(coded.set, KEY), sides),
    ranges: measureMethod(new RangeAsker(coded.set), { ...sides, answerer: new RangeAnswerer(sides.theirs) }),
    rateless: measureMethod(rateless, sides),
    auto: measureMethod(auto, sides),
  }
  const difference = missing.length + surplus.length
  const symbolOverhead = rateless.received / difference
  return { difference, methods, choice: auto.choice, symbolOverhead, wholeLeaves: repairLeaves(sides, keys) }
}

/** @throws Error if the method did not find exactly what differs */
function measureMethod(asker: Asker, { answerer, missing, surplus }: Sides): MethodFigures {
  const reconciler = new Reconciler(asker)
  const cpu = cpuMs(() => {
    for (let message: Uint8Array | undefined = reconciler.begin(); message !== undefined; ) {
      message = reconciler.receive(answerer.answer(message))
    }
  })
  const { have, need } = reconciler.difference
  if (!areSame(have, surplus) || !areSame(need, missing)) throw new Error('a method found another difference')
  return { bytes: reconciler.bytes, roundTrips: reconciler.roundTrips, cpuMs: cpu }
}

function areSame(ids: readonly Uint8Array[], items: readonly Item[]): boolean {
  const found = new Set(ids.map((id) => id.join()))
  return found.size === items.length && ids.length === items.length && items.every(({ id }) => found.has(id.join()))
}

/** Every key of a leaf in which anything differs goes both ways. */
function repairLeaves({ coded, missing, surplus }: Sides, keys: number): LeafRepairFigures {
  const leaves = Math.min(MAX_LEAVES, 2 ** Math.floor(Math.log2(keys / KEYS_PER_LEAF)))
  const differing = new Set([...missing, ...surplus].map(({ id }) => leafOf(id, leaves)))
  let streamed = missing.length - surplus.length // theirs are ours, less the surplus, with what is missing
  for (const leaf of differing)
    streamed += 2 * (startOfLeaf(coded.set, leaf + 1, leaves) - startOfLeaf(coded.set, leaf, leaves))
  return { treeBytes: leaves * ID_BYTES, streamedBytes: streamed * ID_BYTES }
}

function leafOf(id: Uint8Array, leaves: number): number {
  return Math.floor((new DataView(id.buffer, id.byteOffset).getUint32(0) / 2 ** 32) * leaves)
}

function startOfLeaf(set: ItemSet, leaf: number, leaves: number): number {
  if (leaf === leaves) return set.size
  const id = new Uint8Array(4)
  new DataView(id.buffer).setUint32(0, (leaf / leaves) * 2 ** 32)
  return set.indexOf({ time: 0, id })
}

/** Writes as a store does them: the item of the old value goes, that of the new one comes; all undone afterwards. */
function updateNs(set: ItemSet, items: readonly Item[], source: ItemSource): number {
  const before = items.slice(0, UPDATES)
  const after = source.take(before.length)
  const replaceAll = (from: readonly Item[], to: readonly Item[]): void =>
    from.forEach((item, i) => set.replace(item, to[i] as Item))
  const there = cpuMs(() => replaceAll(before, after))
  return ((there + cpuMs(() => replaceAll(after, before))) * 1e6) / (2 * before.length)
}

function cpuMs(work: () => void): number {
  const started = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(started)
  return (user + system) / 1000
}

/** Items that look like hashes, the same each time. */
class ItemSource {
  readonly #random: Rng

  constructor(seed: number) {
    this.#random = new Rng(seed)
  }

  take(count: number): Item[] {
    return Array.from({ length: count }, () => {
      const words = Uint32Array.from({ length: ID_BYTES / 4 }, () => this.#random.next())
      return { time: 0, id: new Uint8Array(words.buffer) }
    })
  }
}
