import { Command, InvalidArgumentError } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { readValue } from '../read-payload.ts'
import { kvPath } from './kv-client.ts'

interface WriteOptions extends ClientOptions {
  readonly flags?: string
  readonly cas?: string
  readonly recurse?: boolean
}

const VALUE_HELP = 'the value; "-" reads standard input, "@FILE" reads a file'
const FLAGS_HELP = 'an unsigned 64-bit number to store with the value'

/** `hearsay kv put`, `cas` and `del`. */
export function writeCommands(): Record<'put' | 'cas' | 'del', Command> {
  const put = new Command('put')
    .description('write a key')
    .argument('<KEY>', 'the key to write')
    .argument('<VALUE>', VALUE_HELP)
    .option('--flags <N>', FLAGS_HELP, digits)
    .action(async (key: string, value: string, options: WriteOptions) => write(key, await readValue(value), options))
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
    .option('--cas <INDEX>', 'delete only if this is the ModifyIndex of the key; needs a strong store', digits)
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

async function write(key: string, body: Buffer | undefined, options: WriteOptions): Promise<void> {
  if (key === '') throw new CliError(EXIT.usage, 'the key is empty') // such as an unset variable before --recurse
  const { client, output } = createContext(options)
  const query = { flags: options.flags, cas: options.cas, recurse: options.recurse === true ? '' : undefined }
  const reply = await client.consul(kvPath(key), { method: body === undefined ? 'DELETE' : 'PUT', query, body })
  const isApplied = reply.json<boolean>()
  if (output.mode === 'json') output.json(isApplied)
  if (!isApplied) throw new CliError(EXIT.refused, `nothing was changed: the key's ModifyIndex is not ${options.cas}`)
}

function digits(text: string): string {
  if (/^\d{1,20}$/.test(text)) return text
  throw new InvalidArgumentError('It must be a whole number.')
}
