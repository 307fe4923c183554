import { Command } from 'commander'
import type { StatusAnswer, StoreLine } from '../../index.ts'
import { durationText } from '../../../../hearsay/src/base/duration-text.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { timeOfDay } from '../output/describe.ts'
import { describeLink, describeStanding } from '../output/describe-partition.ts'

/** `hearsay status`. */
export function statusCommand(): Command {
  const command = new Command('status')
    .description('how the cluster and its stores stand: members, partitions, differences, warnings')
    .action(run)
  return examples(addClientOptions(command), ['hearsay status', 'hearsay status --json | jq .partition.standing'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.status()
  if (output.mode === 'json') output.json(answer)
  else output.rows([], factsOf(answer))
}

function factsOf(status: StatusAnswer): string[][] {
  return [
    ['node', `${status.name} on ${status.address}, up ${durationText(status.uptimeMs)}`],
    ['health', status.health === 0 ? '0 (well)' : `${status.health} (doubts itself)`],
    ['members', describeMembers(status)],
    ['partition', describePartition(status)],
    ...(status.partition?.cuts ?? []).map((link) => ['cut link', describeLink(link)]),
    ...keyFacts(status.keys),
    ...status.stores.flatMap(storeFacts),
    ...status.warnings.map((warning) => ['warning', describeWarning(warning)]),
  ]
}

/** "4 alive, 1 failed: web-3". */
function describeMembers({ members: { alive = [], ...others } }: StatusAnswer): string {
  const rest = Object.entries(others).map(([status, names]) => `${names.length} ${status}: ${names.join(' ')}`)
  return [`${alive.length} alive`, ...rest].join(', ')
}

function describePartition({ partition }: StatusAnswer): string {
  if (partition === null) return 'not watched'
  return `${describeStanding(partition)}; ${partition.mayWrite ? 'may write' : 'read-only'}`
}

/** An agent of before has none of this. */
function keyFacts({ ring, retiring }: StatusAnswer['keys'] = { ring: [], retiring: null }): string[][] {
  const [primary, ...others] = ring
  if (primary === undefined) return [['keys', 'none: not encrypted']]
  const also = others.length === 0 ? '' : `, others that can be read: ${others.join(' ')}`
  if (retiring === null) return [['keys', `${primary}${also}`]]
  const names = Object.keys(retiring.awaited)
  const until = names.length === 0 ? 'all have answered' : `these have the new one: ${names.join(' ')}`
  return [
    ['keys', `${primary}${also}`],
    ['old keys', `${retiring.keys.join(' ')} will be removed when ${until}`],
  ]
}

/** Whose key is not known, for example, is said by the peer alone. */
function describeWarning({ at, code, message, peer }: StatusAnswer['warnings'][number]): string {
  const from = peer === undefined || message.includes(peer) ? '' : ` (${peer})`
  return `${timeOfDay(at)} ${code}: ${message}${from}`
}

function storeFacts({ name, size, digest, partners, comparison, differing }: StoreLine): string[][] {
  const facts = [
    `${size} keys`,
    `digest ${digest.slice(0, DIGEST_DIGITS)}`,
    `others that have it: ${partners.length}`,
    describeComparison(comparison),
  ]
  const differences = differing.map(
    ({ with: member, missingHere, missingThere, since }) =>
      `differs from ${member} in ${missingHere + missingThere} records since ${timeOfDay(since)}`,
  )
  return [facts.join(', '), ...differences].map((fact) => [`store ${name}`, fact])
}

function describeComparison(comparison: StoreLine['comparison']): string {
  if (comparison === null) return 'not compared yet'
  const { with: member, at, missingHere, missingThere } = comparison
  return `${missingHere + missingThere === 0 ? 'equal to' : 'not equal to'} that of ${member} at ${timeOfDay(at)}`
}

/** Enough to tell two copies apart by eye. */
const DIGEST_DIGITS = 12
