import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { durationHelp, timerMs, timerSeconds } from '../numbers.ts'

interface PingOptions extends ClientOptions {
  readonly timeout?: number
}

/** `hearsay ping`. */
export function pingCommand(): Command {
  const command = new Command('ping')
    .description('check that members respond to a query sent by gossip')
    .argument('[NAME...]', 'members to ping (default: all)')
    .option('--timeout <DURATION>', durationHelp('response timeout, by default 3.2s for up to 9 members'), timerSeconds)
    .action(run)
  return examples(addClientOptions(command), ['hearsay ping', 'hearsay ping web-1 web-2'])
}

async function run(names: readonly string[], { timeout, ...options }: PingOptions): Promise<void> {
  const { client, output } = createContext(options)
  const filter = names.length === 0 ? {} : { nodes: names }
  const timing = timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }
  for await (const line of client.query('_serf_ping', new Uint8Array(0), { ...filter, ...timing })) {
    if (output.mode === 'json') output.json(line)
    if (line.type === 'summary') return checkResponses(names, line.asked, line.silent)
    if (output.mode !== 'json') output.rows(['MEMBER', 'AFTER'], [[line.from, `${line.afterMs.toFixed(1)} ms`]])
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has stopped`)
}

/** @throws {CliError} If a member is unknown or did not respond. */
function checkResponses(names: readonly string[], asked: readonly string[], silent: readonly string[]): void {
  const unknown = names.filter((name) => !asked.includes(name))
  if (unknown.length > 0) throw new CliError(EXIT.notFound, `no live member is named ${unknown.join(' or ')}`)
  if (silent.length > 0) throw new CliError(EXIT.partial, `no response from ${silent.join(', ')}`)
}
