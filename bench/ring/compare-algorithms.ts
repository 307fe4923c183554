import { meanOf } from '../../packages/lab/src/experiments/measure.ts'
import { type Algorithm, ALGORITHMS } from './algorithms.ts'
import { countEach, cpuSeconds, createKeys, createNames, lookupRate, printRow } from './measure.ts'

const NAME_SETS = 3
const equal = (): number => 1

/** Prints the tables of docs/performance.md#ring-algorithms. */
export function compareAlgorithms(): void {
  const keys = createKeys(1_000_000)
  for (const size of [10, 100, 1000]) {
    printRow(
      `${size} members`,
      'M lookups/s',
      'max/mean',
      'weighted',
      'moved × n',
      'of these, between others',
      'build ms',
      'first 10,000 lookups ms',
    )
    for (const [name, algorithm] of Object.entries(ALGORITHMS)) {
      const trials = Array.from({ length: NAME_SETS }, (_, set) => trial(algorithm, createNames(size, set), keys))
      const mean = (field: keyof Trial, digits: number): string =>
        meanOf(trials.map((one) => one[field])).value.toFixed(digits)
      printRow(
        name,
        mean('rate', 1),
        mean('peak', 3),
        mean('weightedPeak', 3),
        mean('moved', 2),
        `${mean('strayed', 0)} %`,
        mean('buildMs', 1),
        mean('firstMs', 1),
      )
    }
  }
}

type Trial = Record<'rate' | 'peak' | 'weightedPeak' | 'moved' | 'strayed' | 'buildMs' | 'firstMs', number>

/** The change is the failure of the middle member. The weights are 1, 2, 3, 4, 1 and so on. */
function trial(algorithm: Algorithm, names: readonly string[], keys: readonly string[]): Trial {
  let lookup = algorithm(names, equal)
  const before = keys.map((key) => lookup(key))
  const rate = lookupRate(lookup, () => keys) / 1e6
  const failed = names[names.length >> 1]
  const survivors = names.filter((name) => name !== failed)
  const buildMs = 1000 * cpuSeconds(() => (lookup = algorithm(survivors, equal)))
  const firstMs = 1000 * cpuSeconds(() => keys.slice(0, 10_000).map((key) => lookup(key)))
  const losers = before.filter((owner, i) => owner !== lookup(keys[i] as string))
  const weightOf = (i: number): number => 1 + (i % 4)
  const weighted = algorithm(names, weightOf)
  const peakOf = (owners: readonly (string | undefined)[], weight: typeof weightOf): number => {
    const counts = countEach(owners)
    const keysPerWeight = keys.length / names.reduce((sum, _, i) => sum + weight(i), 0)
    return Math.max(...names.map((name, i) => (counts.get(name) ?? 0) / weight(i) / keysPerWeight))
  }
  return {
    rate,
    peak: peakOf(before, equal),
    weightedPeak: peakOf(
      keys.map((key) => weighted(key)),
      weightOf,
    ),
    moved: (losers.length * names.length) / keys.length,
    strayed: (100 * losers.filter((owner) => owner !== failed).length) / losers.length,
    buildMs,
    firstMs,
  }
}
