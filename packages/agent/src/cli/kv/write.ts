import { Command, InvalidArgumentError, Option } from 'commander'
import { parseBoolean } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { readValue } from '../read-payload.ts'
import { kvPath } from './kv-client.ts'

interface WriteOptions extends ClientOptions {
  readonly flags?: string
  /** The expected index, or whether `modifyIndex` is one. */
  readonly cas?: string | boolean
  readonly modifyIndex?: string
  readonly recurse?: boolean
  readonly base64?: boolean
  readonly acquire?: boolean
  readonly release?: boolean
  readonly session?: string
}

const VALUE_HELP = 'the value; "-" reads standard input, "@FILE" reads a file'
const INDEX_HELP = 'change the key only if this is its ModifyIndex; needs a strong store'
const FLAGS_HELP = 'an unsigned 64-bit number to store with the value'

/** `hearsay kv put`, `cas` and `del`. */
export function writeCommands(): Record<'put' | 'cas' | 'del', Command> {
  const put = new Command('put')
    .description('write a key')
    .argument('<KEY>', 'the key to write')
    .argument('[VALUE]', VALUE_HELP)
    .option('--flags <N>', FLAGS_HELP, digits)
    .option('--base64', 'decode the value from base64')
    .option('--cas', 'write only if the key has --modify-index, or else does not exist; needs a strong store')
    .option('--modify-index <INDEX>', INDEX_HELP, digits)
    .addOption(
      new Option('--acquire', 'write only if --session gets the lock').conflicts(['release', 'cas', 'modifyIndex']),
    )
    .addOption(new Option('--release', 'release the lock of --session').conflicts(['cas', 'modifyIndex']))
    .option('--session <ID>', 'the session for --acquire or --release')
    .action(putValue)
  const cas = new Command('cas')
    .description('write a key only if it has not changed; needs a strong store')
    .argument('<KEY>', 'the key to write')
    .argument('<INDEX>', "the key's current ModifyIndex, or 0 if it must not exist", digits)
    .argument('<VALUE>', VALUE_HELP)
    .option('--flags <N>', FLAGS_HELP, digits)
    .action(async (key: string, index: string, value: string, options: WriteOptions) =>
      write(key, await readValue(value), { ...options, cas: index }),
    )
  const del = new Command('del')
    .alias('delete')
    .description('delete a key; succeeds even if the key does not exist')
    .argument('<KEY>', 'the key to delete')
    .option('--recurse', 'delete all keys that start with KEY; "/" deletes every key')
    .option('--cas [INDEX]', INDEX_HELP, (text) =>
      /^\d/.test(text) ? digits(text) : (parseBoolean(text) ?? digits(text)),
    )
    .option('--modify-index <INDEX>', 'the same, as in Consul', digits)
    .action((key: string, options: WriteOptions) => write(key, undefined, options))
  return {
    put: examples(addClientOptions(allowDashInValue(put)), [
      'hearsay kv put app/color blue',
      'hearsay kv put app/config @config.json',
    ]),
    cas: examples(addClientOptions(allowDashInValue(cas)), [
      'hearsay kv cas app/owner 0 web-1',
      'hearsay kv cas app/owner 17 web-2',
    ]),
    del: examples(addClientOptions(del), ['hearsay kv del app/color', 'hearsay kv del app/ --recurse']),
  }
}

/**
 * Lets a value begin with a dash, as in `-Xmx512m`, by treating unknown options as arguments. A misspelled option is
 * still rejected, because it becomes either an extra argument or a key that begins with a dash.
 */
function allowDashInValue(command: Command): Command {
  return command.allowUnknownOption().hook('preAction', () => {
    const [key = ''] = command.args
    if (key.startsWith('-')) throw new CliError(EXIT.usage, `unknown option '${key}'; write such a key as /${key}`)
  })
}

async function putValue(key: string, value: string | undefined, options: WriteOptions): Promise<void> {
  const { acquire, release, session, flags, base64 } = options
  if (Boolean(acquire ?? release) !== Boolean(session))
    throw new CliError(EXIT.usage, '--session goes together with --acquire or --release')
  // Consul always writes an empty value then, which lets an unset variable erase a key.
  if (value === undefined && !key.endsWith('/') && !(session ?? flags ?? options.cas))
    throw new CliError(EXIT.usage, 'the value is missing; for an empty value, pass ""')
  const bytes = await readValue(value ?? '')
  return write(key, base64 ? decodeBase64(bytes) : bytes, options)
}

function decodeBase64(bytes: Buffer): Buffer {
  try {
    return Buffer.from(Uint8Array.fromBase64(bytes.toString()))
  } catch (cause) {
    throw new CliError(EXIT.usage, 'the value is not valid base64', { cause })
  }
}

async function write(key: string, body: Buffer | undefined, options: WriteOptions): Promise<void> {
  if (key === '') throw new CliError(EXIT.usage, 'the key is empty') // such as an unset variable before --recurse
  const { client, output } = createContext(options)
  const { flags, modifyIndex, recurse, acquire, session } = options
  const index = typeof options.cas === 'string' ? options.cas : modifyIndex
  if (options.cas === true && index === undefined && body === undefined)
    throw new CliError(EXIT.usage, '--cas needs the ModifyIndex of the key')
  const cas = index ?? (options.cas ? '0' : undefined)
  const query = { flags, cas, recurse: recurse ? '' : undefined, [acquire ? 'acquire' : 'release']: session }
  const reply = await client.consul(kvPath(key), { method: body === undefined ? 'DELETE' : 'PUT', query, body })
  const isApplied = reply.json<boolean>()
  if (output.mode === 'json') output.json(isApplied)
  const reason = session
    ? `the lock was not ${acquire ? 'acquired' : 'released'}`
    : `the key's ModifyIndex is not ${cas}`
  if (!isApplied) throw new CliError(EXIT.refused, `nothing was changed: ${reason}`)
}

function digits(text: string): string {
  if (/^\d{1,20}$/.test(text)) return text
  throw new InvalidArgumentError('It must be a whole number.')
}
