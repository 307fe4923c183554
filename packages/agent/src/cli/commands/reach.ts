import { Command } from 'commander'
import type { QuerySummary } from 'hearsay'
import { escapeForTerminal } from 'hearsay-common'
import type { QueryResponseLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'

interface ReachOptions extends ClientOptions {
  readonly timeout?: number
}

/** `hearsay reach`. */
export function reachCommand(): Command {
  const command = new Command('reach')
    .description('test that all members are reachable, like "serf reachability", and explain failures')
    .option('--timeout <DURATION>', durationHelp('response timeout, by default 3.2s for up to 9 members'), timerSeconds)
    .action(run)
  return examples(addClientOptions(command), ['hearsay reach', 'hearsay reach --timeout 1s --json'])
}

async function run({ timeout, ...options }: ReachOptions): Promise<void> {
  const { client, output } = createContext(options)
  const { members } = await client.members()
  const timing = timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }
  const latencies = new Map<string, number>()
  for await (const line of client.query('_serf_ping', new Uint8Array(0), timing)) {
    if (output.mode === 'json') output.json(line)
    if (line.type === 'summary') {
      const known = members.map(({ name }) => name)
      return report(output, line, latencies, known)
    }
    latencies.set(line.from, line.afterMs)
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has stopped`)
}

/** Prints the results. @throws {CliError} If a member did not respond. */
function report(
  output: Output,
  { asked, silent }: Pick<Extract<QueryResponseLine, { type: 'summary' }>, keyof QuerySummary>,
  latencies: ReadonlyMap<string, number>,
  known: readonly string[],
): void {
  if (output.mode !== 'json') {
    const rows = asked.map((name) => [
      name,
      latencies.has(name) ? `${latencies.get(name)?.toFixed(1)} ms` : 'no response',
    ])
    output.rows(['MEMBER', 'AFTER'], rows)
  }
  const unlisted = asked.filter((name) => !known.includes(name))
  if (unlisted.length > 0) {
    const reason = 'they have just joined, or this agent is missing membership updates'
    process.stderr.write(
      `${escapeForTerminal(unlisted.join(', '))} responded, but are not in the member list: ${reason}\n`,
    )
  }
  if (silent.length > 0)
    throw new CliError(EXIT.partial, explainMissingResponses(asked.length, silent.map(escapeForTerminal)))
  process.stderr.write(`all ${asked.length} live members responded\n`)
}

/** Gives the likely reason why some members did not respond, based on how many were silent. */
function explainMissingResponses(asked: number, silent: readonly string[]): string {
  const summary = `${asked - silent.length} of ${asked} responded; no response from ${silent.join(', ')}`
  const explanation =
    silent.length === asked - 1
      ? 'only this node responded: its advertised address may be wrong, or UDP is blocked on this host'
      : 'queries spread by gossip, but responses are sent directly: those members are down, or UDP from them to this node is blocked (firewall, NAT, a wrong advertise address)'
  return `${summary}\n${explanation}\nsee "hearsay why ${silent[0]}" and "hearsay doctor"`
}
