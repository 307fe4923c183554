import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { timerMs, timerSeconds } from '../numbers.ts'

interface PingOptions extends ClientOptions {
  readonly timeout?: number
}

/** `hearsay ping`. */
export function pingCommand(): Command {
  const command = new Command('ping')
    .description('asks members whether they are there; the question travels as any news does')
    .argument('[NAME...]', 'which members; all if none is named')
    .option('--timeout <S>', 'how long they may take; default 3.2 up to nine members', timerSeconds)
    .action(run)
  return examples(addClientOptions(command), ['hearsay ping', 'hearsay ping web-1 web-2'])
}

async function run(names: readonly string[], { timeout, ...options }: PingOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const whom = names.length === 0 ? {} : { nodes: names }
  const how = timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }
  for await (const line of client.query('_serf_ping', new Uint8Array(0), { ...whom, ...how })) {
    if (output.mode === 'json') output.json(line)
    if (line.type === 'summary') return judge(names, line.asked, line.silent)
    if (output.mode !== 'json') output.rows(['MEMBER', 'AFTER'], [[line.from, `${line.afterMs.toFixed(1)} ms`]])
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has ended`)
}

/** @throws CliError unless everybody has answered */
function judge(names: readonly string[], asked: readonly string[], silent: readonly string[]): void {
  const unknown = names.filter((name) => !asked.includes(name))
  if (unknown.length > 0) throw new CliError(EXIT.notFound, `no live member is called ${unknown.join(' or ')}`)
  if (silent.length > 0) throw new CliError(EXIT.partial, `no answer from ${silent.join(', ')}`)
}
