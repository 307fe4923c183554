import { parseArgs } from 'node:util'
import { findPeer, missingPeer } from '../../test/support/peers.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import type { Load } from './topic-cost/client-process.ts'
import { Deployment, SERVERS } from './topic-cost/deployment.ts'

/**
 * `npm run bench -- topic-cost [--rounds N] [--load NAME]… [RIVAL…]`: compares encrypted topics with Redis and NATS in six
 * processes, one of which publishes messages of 100 bytes. The contestants take turns, and each ratio is the median of
 * the ratios within a round.
 */
const FAST = { perSecond: 20_000, isTimed: false }
const LOADS: readonly Load[] = [
  { topic: 'five', subscribers: 5, isText: false, ...FAST },
  { topic: 'one', subscribers: 1, isText: false, ...FAST },
  { topic: 'five-text', subscribers: 5, isText: true, ...FAST },
  { topic: 'one-text', subscribers: 1, isText: true, ...FAST },
  { topic: 'latency', subscribers: 5, isText: false, perSecond: 200, isTimed: true },
]
const SECONDS = 2
const WARM_UP_ROUNDS = 2

const options = { rounds: { type: 'string', default: '5' }, load: { type: 'string', multiple: true } } as const
const { values, positionals } = parseArgs({ options, allowPositionals: true })
const rounds = Number(values.rounds)
if (!Number.isInteger(rounds) || rounds < 1)
  throw new Error(`--rounds must be a positive integer, got ${values.rounds}`)
const loads = select(LOADS, ({ topic }) => topic, values.load ?? [])
const rivals = select(Object.keys(SERVERS) as (keyof typeof SERVERS)[], String, positionals).filter(isInstalled)

const deployments = await Promise.all((['hearsay', ...rivals] as const).map((name) => Deployment.start(name, loads)))
try {
  for (const load of loads) print(load, await measure(load))
} finally {
  await Promise.all(deployments.map((deployment) => deployment.close()))
}

/** Returns each deployment's results by round, after the rounds that warm up. */
async function measure(load: Load): Promise<number[][]> {
  const results = deployments.map((): number[] => [])
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
    for (const [i, deployment] of deployments.entries()) {
      const result = await deployment.run(load, SECONDS)
      if (round >= 0) results[i]?.push(result)
    }
  }
  return results
}

function print({ topic, subscribers, perSecond, isTimed }: Load, results: readonly (readonly number[])[]): void {
  const metric = isTimed ? 'median latency in ms' : 'CPU per delivery in µs'
  process.stdout.write(`${topic}: ${perSecond} messages/s to ${subscribers} of 6 processes, ${metric}\n`)
  const [ours = []] = results
  for (const [i, theirs] of results.entries()) {
    const { min, median, max } = summarize(ours.map((value, round) => value / (theirs[round] as number)))
    const ratio = i === 0 ? '' : `  hearsay: ${median.toFixed(2)} × (${min.toFixed(2)} to ${max.toFixed(2)})`
    const figure = summarize(theirs).median.toPrecision(3)
    process.stdout.write(`  ${deployments[i]?.name.padEnd(16)} ${figure.padStart(6)}${ratio}\n`)
  }
}

function isInstalled(name: keyof typeof SERVERS): boolean {
  if (findPeer(SERVERS[name]) !== undefined) return true
  process.stderr.write(`skipping ${name}: ${missingPeer(SERVERS[name])}\n`)
  return false
}
