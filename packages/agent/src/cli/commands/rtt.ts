import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import type { CoordinatesResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import type { Output } from '../output/output.ts'

interface RttOptions extends ClientOptions {
  readonly all?: boolean
}

/** The estimated round-trip time between two members, in milliseconds. */
interface Pair {
  readonly a: string
  readonly b: string
  readonly rttMs: number
}

/** `hearsay rtt`. */
export function rttCommand(): Command {
  const command = new Command('rtt')
    .description('estimate the round-trip time between two members from their network coordinates')
    .argument('[A]', 'first member')
    .argument('[B]', 'second member (default: the agent itself)')
    .option('--all', 'show all pairs of members with known coordinates')
    .action(run)
  return examples(addClientOptions(command), ['hearsay rtt web-1', 'hearsay rtt web-1 web-2', 'hearsay rtt --all'])
}

async function run(a: string | undefined, b: string | undefined, { all, ...options }: RttOptions): Promise<void> {
  const { client, output } = createContext(options)
  if ((a === undefined) !== (all === true)) throw new CliError(EXIT.usage, 'specify one or two members, or --all')
  if (a === undefined) return printAll(output, (await client.coordinates()).coordinates)
  const response = await client.rtt(a, b)
  if (output.mode === 'json') output.json(response)
  else printPairs(output, [response])
}

/** Prints all round-trip times: as a matrix on a terminal, and otherwise as a list of pairs. */
async function printAll(output: Output, known: CoordinatesResponse['coordinates']): Promise<void> {
  const { distance } = await import('./rtt-distance.ts')
  if (output.mode !== 'human') {
    const pairs = known.flatMap((a, i) =>
      known.slice(i + 1).map((b) => ({ a: a.name, b: b.name, rttMs: 1000 * distance(a, b) })),
    )
    return output.mode === 'json' ? output.json({ schema: 1, pairs }) : printPairs(output, pairs)
  }
  const rows = known.map((a) => [a.name, ...known.map((b) => (a === b ? '' : (1000 * distance(a, b)).toFixed(1)))])
  output.rows(['MS', ...known.map(({ name }) => escapeForTerminal(name))], rows)
}

function printPairs(output: Output, pairs: readonly Pair[]): void {
  const unit = output.mode === 'human' ? ' ms' : ''
  const rows = pairs.map(({ a, b, rttMs }) => [a, b, `${rttMs.toFixed(3)}${unit}`])
  output.rows(['MEMBER', 'MEMBER', 'ROUND TRIP'], rows)
}
