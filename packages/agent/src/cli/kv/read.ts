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

/** `hearsay kv get`, `ls` and `watch`. */
export function readCommands(): Record<'get' | 'ls' | 'watch', Command> {
  const get = new Command('get').description('print the value of a key').argument('<KEY>', 'the key to read')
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
    get: examples(addClientOptions(get.action(printValue)), [
      'hearsay kv get app/config',
      'hearsay kv get app/config --json | jq .ModifyIndex',
    ]),
    ls: examples(addClientOptions(ls.action(printKeys)), ['hearsay kv ls app/', 'hearsay kv ls --separator /']),
    watch: examples(addClientOptions(watch.action(printChanges)), ['hearsay kv watch app/']),
  }
}

async function printValue(key: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const [pair] = pairsOf(client, await client.consul(kvPath(key), { accept: [404] }))
  if (pair === undefined) throw new CliError(EXIT.notFound, `key "${escapeForTerminal(key)}" not found`)
  if (output.mode === 'json') output.line(losslessJson().stringify(pair) ?? '')
  else if (output.mode === 'tsv') process.stdout.write(valueOf(pair))
  else output.line(valueOf(pair).toString().split('\n').map(escapeForTerminal).join('\n'))
}

async function printKeys(prefix: string, options: ClientOptions & { readonly separator?: string }): Promise<void> {
  const { client, output } = createContext(options)
  const query = { keys: '', separator: options.separator }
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
