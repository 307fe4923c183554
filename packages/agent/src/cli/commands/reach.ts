import { Command } from 'commander'
import type { QueryAnswerLine } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import type { QuerySummary } from '../../../../hearsay/src/node/queries/query-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { timerMs, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'

interface ReachOptions extends ClientOptions {
  readonly timeout?: number
}

/** `hearsay reach`. */
export function reachCommand(): Command {
  const command = new Command('reach')
    .description(
      'asks all members whether they are there, as "serf reachability", and says what it means if some are not',
    )
    .option('--timeout <S>', 'how long they may take; default 3.2 up to nine members', timerSeconds)
    .action(run)
  return examples(addClientOptions(command), ['hearsay reach', 'hearsay reach --timeout 1 --json'])
}

async function run({ timeout, ...options }: ReachOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const { members } = await client.members()
  const how = timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }
  const answers = new Map<string, number>()
  for await (const line of client.query('_serf_ping', new Uint8Array(0), how)) {
    if (output.mode === 'json') output.json(line)
    if (line.type === 'summary') {
      const known = members.map(({ name }) => name)
      return judge(output, line, answers, known)
    }
    answers.set(line.from, line.afterMs)
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has ended`)
}

/** @throws CliError unless all have answered */
function judge(
  output: Output,
  { asked, silent }: Pick<Extract<QueryAnswerLine, { type: 'summary' }>, keyof QuerySummary>,
  answers: ReadonlyMap<string, number>,
  known: readonly string[],
): void {
  if (output.mode !== 'json') {
    const rows = asked.map((name) => [name, answers.has(name) ? `${answers.get(name)?.toFixed(1)} ms` : 'no answer'])
    output.rows(['MEMBER', 'AFTER'], rows)
  }
  const strangers = asked.filter((name) => !known.includes(name))
  if (strangers.length > 0) {
    const why = 'they have come this moment, or this agent does not hear of them'
    process.stderr.write(`${visible(strangers.join(', '))} answered, but are no members here: ${why}\n`)
  }
  if (silent.length > 0) throw new CliError(EXIT.partial, describeSilence(asked.length, silent.map(visible)))
  process.stderr.write(`all ${asked.length} members that are there have answered\n`)
}

/** What it means depends on how many are silent. */
function describeSilence(asked: number, silent: readonly string[]): string {
  const found = `${asked - silent.length} of ${asked} answered; nothing came from ${silent.join(', ')}`
  const meaning =
    silent.length === asked - 1
      ? 'only this node itself answers: its address may not be the one that others reach it at, or UDP is blocked on this host'
      : 'the question spreads through others, but answers come straight: those members are gone, or UDP from them to this node is blocked (firewall, NAT, a wrong advertise address)'
  return `${found}\n${meaning}\nsee "hearsay why ${silent[0]}" and "hearsay doctor"`
}
