import { Bench, type BenchOptions, type Comparison, type Part, type Row } from './bench.ts'

/** The gains over a commit that must hold, as the highest ratio of a row. Any other row must not get worse. */
const TARGETS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  f05d7a8c: {
    'map: set a value': 0.5,
    'map: set with a TTL': 0.5,
    'map: delete': 0.5,
    'map: increment': 0.5,
    'stored map: fill': 0.5,
    'stored map: write': 0.5,
    'map: set, one at a time': 0.7,
    'map: get a value': 0.7,
    'map: get': 0.7,
  },
}

/** The same part, with the packages of an earlier commit. */
export interface EarlierPart {
  readonly commit: string
  readonly part: Part
}

/**
 * Runs a part with both builds, and returns rows whose rival is the earlier build. The seed gives both the same
 * comparisons in the same order. Only one of them runs at a time, so no set-up disturbs a measurement.
 */
export async function runSideBySide(part: Part, earlier: EarlierPart, options: BenchOptions): Promise<Row[]> {
  const targets = Object.entries(TARGETS).find(([commit]) => earlier.commit.startsWith(commit))?.[1]
  await using comparisons = stepThrough(earlier.part, options)
  const bench = new Bench({
    ...options,
    async chooseRivals(comparison) {
      await runRivalsOnce(comparison)
      const name = comparison.works[0]?.name ?? ''
      const { value: other } = await comparisons.next()
      if (other?.works[0]?.name !== name) throw new Error(`${earlier.commit} has not reached "${name}"`)
      await runRivalsOnce(other)
      return [{ name: earlier.commit, round: other.ours, target: targets?.[name] ?? 1 }]
    },
  })
  await part(bench)
  await comparisons.next()
  return bench.rows
}

/** The usual rivals are not measured, but the later steps of a part can need the data that they write. */
async function runRivalsOnce({ rivals }: Comparison): Promise<void> {
  for (const { round } of rivals) await round()
}

/** Pauses a part at each of its comparisons. Ending the iteration early makes the part throw, and so clean up. */
async function* stepThrough(part: Part, options: BenchOptions): AsyncGenerator<Comparison, undefined> {
  let reached = Promise.withResolvers<Comparison>()
  let resumed = Promise.withResolvers<[]>()
  const chooseRivals = (comparison: Comparison): Promise<[]> => {
    resumed = Promise.withResolvers()
    reached.resolve(comparison)
    return resumed.promise
  }
  const ended = part(new Bench({ ...options, chooseRivals }))
  for (;;) {
    const comparison = await Promise.race([reached.promise, ended])
    if (comparison === undefined) return
    reached = Promise.withResolvers()
    let isResumed = false
    try {
      yield comparison
      isResumed = true
      resumed.resolve([])
    } finally {
      if (!isResumed) {
        resumed.reject(new Error('the other build has failed'))
        await Promise.allSettled([ended])
      }
    }
  }
}
