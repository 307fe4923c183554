import { parseArgs } from 'node:util'
import { measurePubSub, PUBSUB_PLAN, type PubSubPlan, type PubSubRow } from './pubsub/measure-pubsub.ts'
import { CONTESTANTS, type ContestantName } from './pubsub/contestant.ts'
import { comparePubSub, describePubSub } from './pubsub/report.ts'

/**
 * `npm run bench -- pubsub [--json] [--rounds N] [NAME…]`: compares hearsay topics with js-libp2p GossipSub, or
 * runs only the named contestant. Each runs 20 nodes in its own process under the same loads.
 */
try {
  const { isJson, ...plan } = readArguments()
  const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
  const rows = await measurePubSub({ ...PUBSUB_PLAN, ...plan, progress })
  if (isJson) process.stdout.write(`${JSON.stringify({ comparisons: comparePubSub(rows), rows })}\n`)
  else print(rows)
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`)
  process.exitCode = 1
}

function readArguments(): Pick<PubSubPlan, 'contestants' | 'rounds'> & { isJson: boolean } {
  const options = { json: { type: 'boolean', default: false }, rounds: { type: 'string' } } as const
  const { values, positionals: names } = parseArgs({ options, allowPositionals: true })
  const rounds = Number(values.rounds ?? PUBSUB_PLAN.rounds)
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new Error(`--rounds must be a positive integer, got ${values.rounds}`)
  const unknown = names.filter((name) => !CONTESTANTS.includes(name as ContestantName))
  if (unknown.length > 0)
    throw new Error(`unknown contestant ${unknown.join(', ')}: choose from ${CONTESTANTS.join(', ')}`)
  const selected = names.length === 0 ? CONTESTANTS : CONTESTANTS.filter((name) => names.includes(name))
  return { isJson: values.json, rounds, contestants: selected }
}

function print(rows: readonly PubSubRow[]): void {
  for (const comparison of comparePubSub(rows)) process.stdout.write(`${describePubSub(comparison)}\n`)
  for (const { contestant, kind, bytes, rounds } of rows) {
    const lost = rounds.reduce((sum, round) => sum + round.lost, 0)
    const load = kind === 'death' ? 'while a node crashed' : `at ${bytes} bytes, ${kind} load`
    if (lost > 0 || kind === 'death') process.stdout.write(`messages lost by ${contestant} ${load}: ${lost}\n`)
  }
}
