import { Command, Option } from 'commander'
import type { Member } from 'hearsay'
import type { MembersResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { colorStatus, describeTags } from '../output/describe.ts'
import type { Output } from '../output/output.ts'
import { printOrWatch } from '../print-or-watch.ts'
import { collect, tagPairs } from '../repeatable-options.ts'

interface MembersOptions extends ClientOptions {
  readonly status?: string
  readonly tag: readonly string[]
  readonly long?: boolean
  readonly watch?: boolean
}

const STATUSES = ['alive', 'suspect', 'leaving', 'left', 'failed']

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
  await printOrWatch(output, options, async (out) => print(out, await client.members(), options, matches))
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
