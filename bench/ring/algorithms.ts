import { createRequire } from 'node:module'
import { avalanche, hashText } from 'hearsay-common'
import { candidate, Placement, shardOf } from '../../packages/hearsay/src/core/placement.ts'
import {
  jumpHash,
  maglevTable,
  preferenceOf,
} from '../../packages/lab/src/experiments/consistent-hashing/consistent-hashing.ts'
import { KargerRing } from '../../packages/lab/src/experiments/consistent-hashing/karger-ring.ts'

/** Returns the name of a key's owner. */
export type Lookup = (key: string) => string | undefined

/** Builds a lookup from the members' names, which are sorted, and their integer weights. */
export type Algorithm = (names: readonly string[], weightOf: (index: number) => number) => Lookup

const HashRing = createRequire(import.meta.url)('hashring') as new (weights: Record<string, number>) => { get: Lookup }
const MAGLEV_SLOTS = 65_537

/** npm `hashring` with its defaults: MD5, 160 points per member and a cache of 5,000 keys. */
export const hashring: Algorithm = (names, weightOf) => {
  const ring = new HashRing(Object.fromEntries(names.map((name, i) => [name, weightOf(i)])))
  return (key) => ring.get(key)
}

/** The algorithms that docs/performance.md#ring-algorithms compares. All hash a key with the same function. */
export const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  hearsay: (names, weightOf) => {
    const placement = new Placement(names.map((name, i) => candidate(name, weightOf(i))))
    return (key) => placement.owner(shardOf(key))?.name
  },
  'ring, 160 points': karger(160),
  'ring, 1,000 points': karger(1000),
  jump: (names, weightOf) => {
    const buckets = repeat(names, weightOf)
    return (key) => buckets[jumpHash(0, hash(key), buckets.length)]
  },
  Maglev: (names, weightOf) => {
    const turns = repeat(names, weightOf)
    const preferences = turns.map((name) => preferenceOf(name, MAGLEV_SLOTS))
    const table = maglevTable(preferences, MAGLEV_SLOTS)
    return (key) => turns[table[hash(key) % MAGLEV_SLOTS] as number]
  },
}

function karger(points: number): Algorithm {
  return (names, weightOf) => {
    const ring = new KargerRing(names.map(hash), (i) => points * weightOf(i))
    return (key) => names[ring.owner(hash(key))]
  }
}

function repeat(names: readonly string[], weightOf: (index: number) => number): string[] {
  return names.flatMap((name, i) => Array.from({ length: weightOf(i) }, () => name))
}

function hash(text: string): number {
  return avalanche(hashText(text)) >>> 0
}
