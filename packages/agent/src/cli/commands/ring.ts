import { Command, Option } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import type { RingOwnersResponse, RingResponse, RingsResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import type { Output } from '../output/output.ts'

interface RingOptions extends ClientOptions {
  readonly key?: string
  readonly count?: string
  readonly get?: true
  readonly delete?: true
}

const BAR_WIDTH = 20

/** `hearsay ring`. */
export function ringCommand(): Command {
  const command = new Command('ring')
    .description('list the rings of the cluster, or show the owners and the balance of one ring')
    .argument('[NAME]', 'the ring to show')
    .option('--key <KEY>', 'show the owner and the replicas of this key')
    .option('--count <N>', 'with --key: how many members to show, including the owner (default: 3)')
    .addOption(new Option('--get', 'with --key: print its value in a sharded map').conflicts(['count', 'delete']))
    .addOption(new Option('--delete', 'with --key: delete it from a sharded map').conflicts('count'))
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay ring',
    'hearsay ring carts',
    'hearsay ring carts --key cart-7',
    'hearsay ring map:limits --key 10.0.0.7 --get',
  ])
}

async function run(name: string | undefined, { key, count, ...options }: RingOptions): Promise<void> {
  if (key !== undefined && name === undefined) throw new CliError(EXIT.usage, '--key needs the name of a ring')
  if (count !== undefined && key === undefined) throw new CliError(EXIT.usage, '--count needs --key')
  if (options.get || options.delete) return runOnMap(name, key, options)
  const { client, output } = createContext(options)
  const show = <T extends Pick<RingsResponse, 'silent'>>(
    response: T,
    print: (to: Output, response: T) => void,
  ): void => {
    if (output.mode === 'json') output.json(response)
    else print(output, response)
    if (response.silent.length > 0)
      throw new CliError(
        EXIT.partial,
        `the result may be wrong, because no answer came from: ${response.silent.join(', ')}`,
      )
  }
  if (name === undefined) show(await client.rings(), printRings)
  else if (key === undefined) show(await client.ring(name), printRing)
  else show(await client.ringOwners(name, key, count), printOwners)
}

async function runOnMap(ring: string | undefined, key: string | undefined, options: RingOptions): Promise<void> {
  const name = /^map:(.+)$/s.exec(ring ?? '')?.[1]
  if (name === undefined || key === undefined)
    throw new CliError(EXIT.usage, '--get and --delete need a sharded map and a key: hearsay ring map:NAME --key KEY')
  const { client, output } = createContext(options)
  const response = await (options.get ? client.getMapKey(name, key) : client.deleteMapKey(name, key))
  if (output.mode === 'json') output.json(response)
  else if ('json' in response) output.line(escapeForTerminal(response.json))
  if ('deleted' in response && !response.deleted)
    throw new CliError(EXIT.notFound, `sharded map "${name}" has no such key`)
}

function printRings(output: Output, { rings }: RingsResponse): void {
  if (rings.length === 0 && output.mode === 'human') return output.line('No member has opened a ring.')
  const rows = rings.map(({ name, owners, members, keysToSend, backups, keysWithoutBackup }) =>
    [name, owners, members, keysToSend, backups, keysWithoutBackup].map(String),
  )
  output.rows(['RING', 'OWNERS', 'MEMBERS', 'KEYS TO SEND', 'BACKUPS', 'KEYS WITHOUT BACKUP'], rows)
}

function printRing(output: Output, { members, maxOverMean }: RingResponse): void {
  const isHuman = output.mode === 'human'
  const hasCopies = members.some(({ backups, keys }) => backups + keys > 0)
  const largest = Math.max(...members.map(({ share }) => share)) || 1
  const formatShare = (share: number): string =>
    isHuman
      ? `${(100 * share).toFixed(1).padStart(5)}% ${'█'.repeat(Math.round((BAR_WIDTH * share) / largest))}`
      : share.toFixed(5)
  const rows = members.map(
    ({ name, zone, weight, share, requestsPerSecond, movedShards, keysToSend, waiting, ...copies }) =>
      [
        name,
        zone ?? '',
        weight,
        formatShare(share),
        requestsPerSecond?.toFixed(0) ?? '',
        movedShards,
        keysToSend,
        waiting,
        ...(hasCopies ? [copies.keys, copies.backupKeys, copies.keysWithoutBackup] : []),
      ].map(String),
  )
  output.rows(
    [
      'MEMBER',
      'ZONE',
      'WEIGHT',
      'SHARE',
      'REQ/S',
      'MOVED',
      'TO SEND',
      'WAITING',
      ...(hasCopies ? ['KEYS', 'BACKUP KEYS', 'WITHOUT BACKUP'] : []),
    ],
    rows,
  )
  if (isHuman) output.line(maxOverMean === null ? '\nNo member owns keys.' : `\nmax/mean: ${maxOverMean.toFixed(3)}`)
}

function printOwners(output: Output, { owners }: RingOwnersResponse): void {
  const rows = owners.map(({ name, zone, role }) => [name, zone ?? '', role])
  output.rows(['MEMBER', 'ZONE', 'ROLE'], rows)
}
