import { once } from 'node:events'
import { Command } from 'commander'
import { escapeForTerminal, formatDurationUnits, plural } from 'hearsay-common'
import type { MapKeysResponse } from '../../index.ts'
import { toCliError } from '../agent-connection.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo } from '../numbers.ts'
import { formatBytes } from '../output/format.ts'
import type { Output } from '../output/output.ts'

/** `hearsay map ls`. */
export function listCommand(): Command {
  const command = new Command('ls')
    .description("list the maps and their memory, or a map's keys with their sizes and TTLs, in no order")
    .argument('[MAP]', 'the map whose keys to list')
    .argument('[PREFIX]', 'list only keys with this prefix', '')
    .option('--keys', 'print only the keys')
    .action((name: string | undefined, prefix: string, options: ClientOptions & { readonly keys?: true }) => {
      if (name !== undefined) return listKeys(name, prefix, options)
      if (options.keys) throw new CliError(EXIT.usage, '--keys needs the name of a map')
      return listMaps(options)
    })
  return examples(addClientOptions(command), [
    'hearsay map ls',
    'hearsay map ls carts user:',
    'hearsay map ls carts --keys | sort',
  ])
}

/** `hearsay map largest`. */
export function largestCommand(): Command {
  const command = new Command('largest')
    .description('show the keys with the largest values, and the size of all values')
    .argument('<MAP>', 'the map')
    .argument('[PREFIX]', 'consider only keys with this prefix', '')
    .option('--count <N>', 'how many keys to show', countUpTo(1000), 10)
    .action(listLargest)
  return examples(addClientOptions(command), ['hearsay map largest carts', 'hearsay map largest carts user: --count 3'])
}

async function listMaps(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.maps()
  const { maps, silent } = response
  const rows = maps.map(({ name, keys, bytes, members, keysWithoutBackup }) => {
    const maxBytes = Math.max(...members.map((member) => member.bytes))
    return [name, keys, sizeCell(output, bytes), members.length, sizeCell(output, maxBytes), keysWithoutBackup].map(
      String,
    )
  })
  if (output.mode === 'json') output.json(response)
  else if (output.mode === 'human' && maps.length === 0) output.line('No member has opened a sharded map.')
  else output.rows(['MAP', 'KEYS', 'MEMORY', 'MEMBERS', 'MAX PER MEMBER', 'WITHOUT BACKUP'], rows)
  if (silent.length > 0)
    throw new CliError(EXIT.partial, `the result may be wrong, because no answer came from: ${silent.join(', ')}`)
}

/** Prints the keys as they arrive, because a map may have millions. */
async function listKeys(
  name: string,
  prefix: string,
  options: ClientOptions & { readonly keys?: true },
): Promise<void> {
  const { client, output } = createContext(options)
  const format = (entry: MapKeysResponse['keys'][number]): string => {
    if (output.mode === 'json') return JSON.stringify(options.keys ? { key: entry.key } : entry)
    const [key = '', size = '', ttl = ''] = cellsOf(output, entry).map(escapeForTerminal)
    if (options.keys) return key
    return output.mode === 'tsv' ? `${key}\t${size}\t${ttl}` : `${size.padStart(10)}  ${ttl.padEnd(13)}  ${key}`
  }
  for await (const line of client.mapEntries(name, prefix)) {
    if (line.type === 'done') return
    if (line.type === 'error') throw toCliError(line.code, `the list is incomplete: ${line.message}`)
    if (line.keys.length > 0) output.line(line.keys.map(format).join('\n'))
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
  }
  throw new CliError(EXIT.unreachable, 'the list is incomplete, because the agent has stopped')
}

async function listLargest(name: string, prefix: string, options: ClientOptions & { count: number }): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.mapKeys({ name, prefix, sort: 'size', limit: String(options.count) })
  if (output.mode === 'json') return output.json(response)
  const rows = response.keys.map((entry) => cellsOf(output, entry))
  output.rows(['KEY', 'SIZE', 'TTL'], rows)
  if (output.mode === 'human')
    output.line(`\n${plural(response.count, 'key')}, with ${formatBytes(response.bytes)} of values`)
}

function cellsOf(output: Output, { key, bytes, ttlMs }: MapKeysResponse['keys'][number]): string[] {
  return [key ?? '(hidden)', sizeCell(output, bytes), output.mode === 'human' ? formatTtl(ttlMs) : String(ttlMs ?? '')]
}

function sizeCell(output: Output, bytes: number): string {
  return output.mode === 'human' ? formatBytes(bytes) : String(bytes)
}

/** Formats the time that a key has left. */
export function formatTtl(ttlMs: number | null): string {
  return ttlMs === null ? 'no TTL' : formatDurationUnits(ttlMs)
}
