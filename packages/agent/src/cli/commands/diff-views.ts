import { Command } from 'commander'
import type { Disagreement, ViewsAnswer } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { colourStatus } from '../output/describe.ts'

/** `hearsay diff-views`. */
export function diffViewsCommand(): Command {
  const command = new Command('diff-views')
    .description('asks every member for its view of the cluster, and shows in what they disagree')
    .action(run)
  return examples(addClientOptions(command), ['hearsay diff-views', 'hearsay diff-views || echo "they disagree"'])
}

const STATUS_COLUMN = 1

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.views()
  const { disagreements, silent } = answer
  if (output.mode === 'json') output.json(answer)
  else {
    if (disagreements.length > 0) {
      const style = (column: number, text: string): string => (column === STATUS_COLUMN ? colourStatus(text) : text)
      output.rows(['MEMBER', 'STATUS', 'INCARNATION', 'SAYS'], disagreements.flatMap(rowsOf), style)
    }
    for (const remark of remarksOn(answer)) process.stderr.write(`${visible(remark)}\n`)
  }
  if (disagreements.length + silent.length > 0) process.exitCode = EXIT.partial
}

function rowsOf({ member, beliefs }: Disagreement): string[][] {
  return beliefs.map(({ status, incarnation, by }) => [member, status, String(incarnation), by.join(', ')])
}

function remarksOn({ compared, disagreements, silent, strangers, failed }: ViewsAnswer): string[] {
  const verdict = disagreements.length === 0 ? 'all believe the same' : `they disagree on ${disagreements.length}`
  return [
    `${compared.length} members were compared: ${verdict}`,
    ...(disagreements.length === 0 ? [] : ['if it is so again in a minute, ask "hearsay why" of those members']),
    ...(silent.length === 0 ? [] : [`no answer came from ${silent.join(', ')}`]),
    ...(strangers.length === 0
      ? []
      : [`not asked, since Serf's agents do not tell their view: ${strangers.join(', ')}`]),
    ...(failed.length === 0
      ? []
      : [`held for dead here, hence not asked: ${failed.join(', ')}; if they run, they may see it otherwise`]),
  ]
}
