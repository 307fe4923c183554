import { Command } from 'commander'
import { formatDurationUnits, plural } from 'hearsay-common'
import type { StatusResponse, StoreLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { describeLink, describeQuorum } from '../output/describe-partition.ts'
import { timeOfDay } from '../output/describe.ts'

/** `hearsay status`. */
export function statusCommand(): Command {
  const command = new Command('status')
    .description('summarize the cluster: members, partitions, keys, stores and warnings')
    .action(run)
  return examples(addClientOptions(command), ['hearsay status', 'hearsay status --json | jq .partition.quorumStatus'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.status()
  if (output.mode === 'json') output.json(response)
  else output.rows([], statusRows(response))
}

function statusRows(status: StatusResponse): string[][] {
  return [
    ['node', `${status.name} on ${status.address}, up ${formatDurationUnits(status.uptimeMs)}`],
    ['health', status.health === 0 ? '0 (healthy)' : `${status.health} (degraded)`],
    ['members', describeMembers(status)],
    ['partition', describePartition(status)],
    ...(status.partition?.brokenLinks ?? []).map((link) => ['broken link', describeLink(link)]),
    ...keyRows(status.keys),
    ...status.stores.flatMap(storeRows),
    ...status.warnings.map((warning) => ['warning', describeWarning(warning)]),
  ]
}

/** Returns, for example, "4 alive, 1 failed: web-3". */
function describeMembers({ members: { alive = [], ...others } }: StatusResponse): string {
  const rest = Object.entries(others).map(([status, names]) => `${names.length} ${status}: ${names.join(' ')}`)
  return [`${alive.length} alive`, ...rest].join(', ')
}

function describePartition({ partition, stores }: StatusResponse): string {
  if (partition === null) return 'detection disabled'
  const readOnly = stores.filter(({ mayWrite }) => !mayWrite).map(({ name }) => name)
  const writes = readOnly.length === 0 ? 'may write' : `read-only stores: ${readOnly.join(' ')}`
  return `${describeQuorum(partition)}; ${partition.mayWrite ? writes : 'read-only'}`
}

/** Returns the `hearsay status` rows that describe the encryption keys. */
function keyRows({ ring, retiring }: StatusResponse['keys'] = { ring: [], retiring: null }): string[][] {
  const [primary, ...others] = ring
  if (primary === undefined) return [['keys', 'none (encryption is disabled)']]
  const also = others.length === 0 ? '' : `, also accepted: ${others.join(' ')}`
  if (retiring === null) return [['keys', `${primary}${also}`]]
  const names = Object.keys(retiring.awaited)
  const until = names.length === 0 ? 'all members have responded' : `these members have the new key: ${names.join(' ')}`
  return [
    ['keys', `${primary}${also}`],
    ['old keys', `${retiring.keys.join(' ')} will be removed when ${until}`],
  ]
}

/** Formats a warning as one line. Appends the peer's name unless the message already contains it. */
function describeWarning({ at, code, message, peer }: StatusResponse['warnings'][number]): string {
  const from = peer === undefined || message.includes(peer) ? '' : ` (${peer})`
  return `${timeOfDay(at)} ${code}: ${message}${from}`
}

function storeRows(store: StoreLine): string[][] {
  const { name, size, tombstones, quarantined, crossRegionRecords, mayWrite, digest, peers, comparison, divergent } =
    store
  const summary = [
    plural(size, 'key'),
    ...(tombstones > 0 ? [`${tombstones} tombstones`] : []),
    ...(quarantined > 0 ? [`${quarantined} quarantined`] : []),
    ...(mayWrite ? [] : ['read-only']),
    `digest ${digest.slice(0, DIGEST_DIGITS)}`,
    `peers: ${peers.length}`,
    ...(crossRegionRecords > 0 ? [`${plural(crossRegionRecords, 'record')} from other regions`] : []),
    describeComparison(comparison),
  ]
  const differences = divergent.map(
    ({ with: member, missingLocally, missingRemotely, since }) =>
      `differs from ${member} in ${plural(missingLocally + missingRemotely, 'record')} since ${timeOfDay(since)}`,
  )
  return [summary.join(', '), ...differences].map((text) => [`store ${name}`, text])
}

function describeComparison(comparison: StoreLine['comparison']): string {
  if (comparison === null) return 'not compared yet'
  const { with: member, at, missingLocally, missingRemotely } = comparison
  return `${missingLocally + missingRemotely === 0 ? 'in sync with' : 'out of sync with'} ${member} at ${timeOfDay(at)}`
}

/** Enough digits to compare two digests by eye. */
const DIGEST_DIGITS = 12
