import { Command, InvalidArgumentError } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { durationHelp, durationIn, timerMs } from '../numbers.ts'
import { formatBytes } from '../output/format.ts'
import { readValue } from '../read-payload.ts'
import { formatTtl } from './list.ts'

interface SetOptions extends ClientOptions {
  readonly ttl?: number
  readonly if?: 'absent' | 'present' | number
}

/** `hearsay map get`. */
export function getCommand(): Command {
  const command = keyCommand('get', "print a key's value, and on a terminal its size, TTL and version").action(get)
  return examples(command, ['hearsay map get carts user:asha', 'hearsay map get carts user:asha --json | jq .ttlMs'])
}

/** `hearsay map set`. */
export function setCommand(): Command {
  const command = keyCommand('set', "replace a key's value and TTL")
    .argument('<VALUE>', 'JSON, unless the codec is text or bytes; "-" reads standard input, "@FILE" reads a file')
    .option('--ttl <DURATION>', durationHelp('time after which the key expires'), durationIn('s'))
    .option('--if <CONDITION>', 'write only if the key is "absent", is "present", or has this version', parseCondition)
    .action(set)
  return examples(command, [
    `hearsay map set carts user:asha '["tea"]' --ttl 1h`,
    'hearsay map set carts user:asha @cart.json --if absent',
  ])
}

/** `hearsay map del`. */
export function deleteCommand(): Command {
  const command = keyCommand('del', 'delete a key, or end a session; succeeds even if the key does not exist')
  return examples(command.action(remove), ['hearsay map del carts user:asha'])
}

function keyCommand(name: string, description: string): Command {
  return addClientOptions(
    new Command(name).description(description).argument('<MAP>', 'the map').argument('<KEY>', 'the key'),
  )
}

function parseCondition(text: string): SetOptions['if'] {
  if (text === 'absent' || text === 'present') return text
  if (/^\d+$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It must be "absent", "present", or a version from "hearsay map get".')
}

async function get(name: string, key: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const entry = await client.getMapKey(name, key)
  const { codec, text, json, bytes, ttlMs, version } = entry
  if (output.mode === 'json') return output.json(entry)
  if (output.mode === 'human') {
    output.line(text.split('\n').map(escapeForTerminal).join('\n'))
    process.stderr.write(
      `${formatBytes(bytes)}, ${ttlMs === null ? '' : 'expires in '}${formatTtl(ttlMs)}, version ${version}\n`,
    )
  } else if (codec === 'bytes') process.stdout.write(Buffer.from(JSON.parse(json) as number[]))
  else process.stdout.write(codec === 'text' ? text : `${text}\n`)
  if (!entry.isExact && text === json) process.stderr.write('this JSON does not represent the value exactly\n')
}

async function set(
  name: string,
  key: string,
  value: string,
  { ttl, if: wanted, ...options }: SetOptions,
): Promise<void> {
  const { client, output } = createContext(options)
  const ttlMs = ttl === undefined ? undefined : timerMs(ttl)
  const response = await client.setMapKey({ name, key, ttlMs, if: wanted }, await readValue(value))
  if (output.mode === 'json') output.json(response)
  if (!response.written) throw new CliError(EXIT.refused, `nothing was written, because --if ${wanted} does not hold`)
}

async function remove(name: string, key: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.deleteMapKey(name, key)
  if (output.mode === 'json') output.json(response)
  else if (!response.deleted) process.stderr.write('the key did not exist\n')
}
