import { Command } from 'commander'
import { SCHEMA } from '../../http/shapes.ts'
import type { CoordinatesAnswer } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { distance } from '../../../../hearsay/src/protocols/membership/coordinates/coordinate.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import type { Output } from '../output/output.ts'

interface RttOptions extends ClientOptions {
  readonly all?: boolean
}

/** A round trip between two members, ms. */
interface Pair {
  readonly a: string
  readonly b: string
  readonly rttMs: number
}

/** `hearsay rtt`. */
export function rttCommand(): Command {
  const command = new Command('rtt')
    .description('estimates the round trip between two members, which need not have measured it')
    .argument('[A]', 'a member')
    .argument('[B]', 'another one (default: the agent itself)')
    .option('--all', 'between any two members that the agent knows the coordinates of')
    .action(run)
  return examples(addClientOptions(command), ['hearsay rtt web-1', 'hearsay rtt web-1 web-2', 'hearsay rtt --all'])
}

async function run(a: string | undefined, b: string | undefined, { all, ...options }: RttOptions): Promise<void> {
  const { client, output } = contextOf(options)
  if ((a === undefined) !== (all === true)) throw new CliError(EXIT.usage, 'name one or two members, or say --all')
  if (a === undefined) return printAll(output, (await client.coordinates()).coordinates)
  const answer = await client.rtt(a, b)
  if (output.mode === 'json') output.json(answer)
  else printPairs(output, [answer])
}

/** A matrix for people, a row a pair for programs. */
function printAll(output: Output, known: CoordinatesAnswer['coordinates']): void {
  if (output.mode !== 'human') {
    const pairs = known.flatMap((a, i) =>
      known.slice(i + 1).map((b) => ({ a: a.name, b: b.name, rttMs: 1000 * distance(a, b) })),
    )
    return output.mode === 'json' ? output.json({ schema: SCHEMA, pairs }) : printPairs(output, pairs)
  }
  const rows = known.map((a) => [a.name, ...known.map((b) => (a === b ? '' : (1000 * distance(a, b)).toFixed(1)))])
  output.rows(['MS', ...known.map(({ name }) => visible(name))], rows)
}

function printPairs(output: Output, pairs: readonly Pair[]): void {
  const unit = output.mode === 'human' ? ' ms' : ''
  const rows = pairs.map(({ a, b, rttMs }) => [a, b, `${rttMs.toFixed(3)}${unit}`])
  output.rows(['MEMBER', 'MEMBER', 'ROUND TRIP'], rows)
}
