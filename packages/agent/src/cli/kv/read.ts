import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { followConsul } from '../follow-consul.ts'
import { follow, type FollowOptions } from '../follow.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerSeconds } from '../numbers.ts'
import { kvPath, type KvPair, pairsOf } from './kv-client.ts'
import { losslessJson } from './lossless-json.ts'

type GetOptions = ClientOptions & Partial<Record<'recurse' | 'keys' | 'detailed' | 'base64', boolean>>

/** `hearsay kv get`, `ls` and `watch`. */
export function readCommands(): Record<'get' | 'ls' | 'watch', Command> {
  const get = new Command('get')
    .description('print the value of a key')
    .argument('[KEY]', 'the key to read, or a prefix for --recurse and --keys', '')
    .option('--recurse', 'print KEY:VALUE for every key with the prefix')
    .option('--keys', 'print only the keys with the prefix, up to --separator')
    .option('--separator <TEXT>', 'for --keys; empty for all levels', '/')
    .option('--detailed', 'also print the indexes, flags and session')
    .option('--base64', 'print values in base64')
  const ls = new Command('ls')
    .description('list keys in sorted order')
    .argument('[PREFIX]', 'list only keys with this prefix', '')
    .option('--separator <TEXT>', 'list only one level, up to this separator')
  const watch = new Command('watch')
    .description('print the keys under a prefix, and then their changes')
    .argument('[PREFIX]', 'watch only keys with this prefix', '')
    .option('--count <N>', 'exit after this many lines', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--timeout <DURATION>', durationHelp('exit after this time'), timerSeconds)
  return {
    get: examples(addClientOptions(get.action(printValues)), [
      'hearsay kv get app/config',
      'hearsay kv get app/config --json | jq .ModifyIndex',
    ]),
    ls: examples(addClientOptions(ls.action(printKeys)), ['hearsay kv ls app/', 'hearsay kv ls --separator /']),
    watch: examples(addClientOptions(watch.action(printChanges)), ['hearsay kv watch app/']),
  }
}

async function printValues(key: string, options: GetOptions): Promise<void> {
  const { recurse, keys, detailed, base64 } = options
  if (keys) return printKeys(key, options)
  if (/^\/?$/.test(key) && !recurse) throw new CliError(EXIT.usage, 'the key is missing')
  const { client, output } = createContext(options)
  const query = { recurse: recurse ? '' : undefined }
  const pairs = pairsOf(client, await client.consul(kvPath(key), { query, accept: [404] }))
  if (pairs.length === 0 && !recurse) throw new CliError(EXIT.notFound, `key "${escapeForTerminal(key)}" not found`)
  if (output.mode === 'json') return output.line(losslessJson().stringify(recurse ? pairs : pairs[0]) ?? '')
  for (const [index, pair] of pairs.entries()) {
    const label = detailed ? `${index > 0 ? '\n' : ''}${details(pair)}` : recurse ? `${pair.Key}:` : ''
    const bytes = Buffer.concat([Buffer.from(label), base64 ? Buffer.from(pair.Value ?? '') : valueOf(pair)])
    if (output.mode !== 'tsv') output.line(bytes.toString().split('\n').map(escapeForTerminal).join('\n'))
    else process.stdout.write(label === '' && !base64 ? bytes : Buffer.concat([bytes, Buffer.from('\n')]))
  }
}

/** Returns the table of `consul kv get -detailed`, up to the value. */
function details({ CreateIndex, Flags, Key, LockIndex, ModifyIndex, Session = '-' }: KvPair): string {
  const rows = Object.entries({ CreateIndex, Flags, Key, LockIndex, ModifyIndex, Session, Value: '' })
  return rows.map(([name, value]) => `${name.padEnd(17)}${value}`).join('\n')
}

async function printKeys(prefix: string, options: ClientOptions & { readonly separator?: string }): Promise<void> {
  const { client, output } = createContext(options)
  const query = { keys: '', separator: options.separator || undefined }
  const reply = await client.consul(kvPath(prefix), { query, accept: [404] })
  const keys = reply.isOk ? reply.json<string[]>() : []
  if (output.mode === 'json') output.json(keys)
  else for (const key of keys) output.line(escapeForTerminal(key))
}

function printChanges(prefix: string, options: ClientOptions & FollowOptions): Promise<void> {
  const { client, output } = createContext(options)
  async function* changes(signal: AbortSignal | undefined): AsyncGenerator<[key: string, pair: KvPair | null]> {
    const contentOf = (pair?: KvPair): string | undefined => pair && [pair.Value, pair.Flags, pair.Session].join()
    let before = new Map<string, KvPair>()
    for await (const reply of followConsul(client, kvPath(prefix), { query: { recurse: '' }, accept: [404], signal })) {
      const after = new Map(pairsOf(client, reply).map((pair) => [pair.Key, pair]))
      for (const key of before.keys()) if (!after.has(key)) yield [key, null]
      for (const [key, pair] of after) if (contentOf(pair) !== contentOf(before.get(key))) yield [key, pair]
      before = after
    }
  }
  return follow(client, changes, options, ([key, entry]) => {
    const cells = entry === null ? [key, 'deleted'] : [key, 'set', valueOf(entry).toString()]
    if (output.mode === 'json') output.line(losslessJson().stringify({ key, entry }) ?? '')
    else output.line(cells.map(escapeForTerminal).join(output.mode === 'tsv' ? '\t' : ' '))
    return true
  })
}

function valueOf(pair: KvPair): Buffer {
  return Buffer.from(pair.Value ?? '', 'base64')
}
