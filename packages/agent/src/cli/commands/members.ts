import { setTimeout as sleep } from 'node:timers/promises'
import { Command, Option } from 'commander'
import type { Member } from 'hearsay'
import type { MembersResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { colorStatus, describeTags } from '../output/describe.ts'
import { Output } from '../output/output.ts'
import { collect, tagPairs } from '../repeatable-options.ts'

interface MembersOptions extends ClientOptions {
  readonly status?: string
  readonly tag: readonly string[]
  readonly long?: boolean
  readonly watch?: boolean
}

const STATUSES = ['alive', 'suspect', 'leaving', 'left', 'failed']
const WATCH_INTERVAL_MS = 1000

/** `hearsay members`. */
export function membersCommand(): Command {
  const command = new Command('members')
    .description('list the cluster members known to the agent')
    .addOption(new Option('--status <STATUS>', 'show only members with this status').choices(STATUSES))
    .option('--tag <KEY=VALUE>', 'show only members with this tag; repeatable', collect, [])
    .option('-l, --long', 'also show incarnation numbers, protocol versions, regions and zones')
    .option('--watch', 'refresh every second')
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay members',
    'hearsay members --status failed',
    'hearsay members --tag role=web --json',
  ])
}

async function run(options: MembersOptions): Promise<void> {
  const { client, output } = createContext(options)
  const matches = createFilter(options)
  if (options.watch !== true) return print(output, await client.members(), options, matches)
  if (output.mode === 'tsv') throw new CliError(EXIT.usage, '--watch requires a terminal; use --json in scripts')
  const { default: logUpdate } = await import('log-update')
  for (;;) {
    const response = await client.members()
    if (output.mode === 'json') print(output, response, options, matches)
    else print(new Output('human', (text) => logUpdate(text.trimEnd())), response, options, matches)
    await sleep(WATCH_INTERVAL_MS)
  }
}

function print(
  output: Output,
  response: MembersResponse,
  options: MembersOptions,
  matches: (m: Member) => boolean,
): void {
  const members = response.members.filter(matches)
  if (output.mode === 'json') return output.json({ ...response, members })
  const long = options.long === true
  const header = ['NAME', 'ADDRESS', 'STATUS', 'TAGS', ...(long ? ['INCARNATION', 'VERSIONS'] : [])]
  // Scripts get the same columns whatever the members are.
  const hasLocation = long || (output.mode === 'human' && members.some(({ region, zone }) => region ?? zone))
  if (hasLocation) header.push('REGION', 'ZONE')
  const cells = members.map(({ name, address, status: word, tags, incarnation, versions, region = '', zone = '' }) => {
    const row = [name, address, word, describeTags(tags)]
    if (long) row.push(String(incarnation), versions.join('.'))
    return hasLocation ? [...row, region, zone] : row
  })
  output.rows(header, cells, (column, text) => (column === STATUS_COLUMN ? colorStatus(text) : text))
}

const STATUS_COLUMN = 2

function createFilter({ status, tag }: MembersOptions): (member: Member) => boolean {
  const tags = tagPairs(tag)
  return (member) =>
    (status === undefined || member.status === status) && tags.every(([key, value]) => member.tags[key] === value)
}
