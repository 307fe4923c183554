import { ring } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { meanOf, quantile } from '../../packages/lab/src/experiments/measure.ts'
import { candidate, Placement, SHARD_COUNT } from '../../packages/hearsay/src/core/placement.ts'
import { hashring, type Lookup } from './algorithms.ts'
import { compareAlgorithms } from './compare-algorithms.ts'
import { countEach, createKeys, createNames, lookupRate, printRow } from './measure.ts'
import { select } from '../support/select.ts'

/**
 * `npm run bench -- ring [lookups] [balance] [algorithms]`: compares `ring.owner()` with npm `hashring`, measures the
 * balance of 100 members over many sets of names, and compares the ways to assign keys.
 */
const SIZE = 100
const NAME_SETS = 200
const PARTS = { lookups, balance, algorithms: compareAlgorithms }
for (const [, run] of select(Object.entries(PARTS), ([name]) => name, process.argv.slice(2))) await run()

async function lookups(): Promise<void> {
  const net = virtualNetwork()
  const nodes = await net.createCluster(SIZE, { plugins: [ring()] })
  const [first] = nodes.map((node) => node.ring('bench'))
  if (first === undefined) return
  await net.until(() => first.members().length === SIZE, 60_000, 100)
  const names = nodes.map(({ name }) => name)
  const rivals: Lookup[] = [(key) => first.owner(key).name, hashring(names, () => 1)]
  printRow('keys', 'ring.owner(), M/s', 'hashring, M/s', 'ratio')
  for (const [label, distinct] of [
    ['50,000 distinct', 50_000],
    ['1,000 repeated', 1000],
  ] as const) {
    const pool = createKeys(distinct)
    const reused = Array.from({ length: 50_000 }, (_, i) => pool[i % distinct] as string)
    // A server parses a new string for each request, which V8 must hash again to find it in hashring's cache.
    const parsed = (): string[] => reused.map((key) => Buffer.from(key).toString())
    for (const [kind, keys] of [
      ['new strings', parsed],
      ['reused strings', () => reused],
    ] as const) {
      const rounds = Array.from({ length: 5 }, () => rivals.map((lookup) => lookupRate(lookup, keys) / 1e6))
      const [ours = 0, theirs = 0] = [0, 1].map((i) =>
        quantile(
          rounds.map((round) => round[i] as number),
          0.5,
        ),
      )
      printRow(`${label}, ${kind}`, ours.toFixed(2), theirs.toFixed(2), (ours / theirs).toFixed(1))
    }
  }
}

/** A member that joins or leaves moves exactly its own share, so the shares also give the cost of every change. */
function balance(): void {
  const sets = Array.from({ length: NAME_SETS }, (_, set) => {
    const placement = new Placement(createNames(SIZE, set).map((name) => candidate(name)))
    const owners = Array.from({ length: SHARD_COUNT }, (_unused, shard) => placement.owner(shard))
    return [...countEach(owners).values()].map((shards) => (shards * SIZE) / SHARD_COUNT)
  })
  printRow(`${NAME_SETS} sets of ${SIZE} names`, 'mean', 'worst', 'target', 'within the target')
  const print = (label: string, values: readonly number[], target: number): void => {
    const within = (100 * values.filter((value) => value <= target).length) / values.length
    printRow(label, meanOf(values).value.toFixed(3), quantile(values, 1).toFixed(3), target, `${within.toFixed(1)} %`)
  }
  print(
    'max/mean',
    sets.map((shares) => Math.max(...shares)),
    1.1,
  )
  print('keys moved by one change × n', sets.flat(), 1.05)
}
