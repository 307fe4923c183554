import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import type { Disagreement, ViewsResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { colorStatus } from '../output/describe.ts'

/** `hearsay diff-views`. */
export function diffViewsCommand(): Command {
  const command = new Command('diff-views')
    .description('compare the membership views of all members and show the differences')
    .action(run)
  return examples(addClientOptions(command), ['hearsay diff-views', 'hearsay diff-views || echo "they disagree"'])
}

const STATUS_COLUMN = 1

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.views()
  const { disagreements, silent } = response
  if (output.mode === 'json') output.json(response)
  else {
    if (disagreements.length > 0) {
      const style = (column: number, text: string): string => (column === STATUS_COLUMN ? colorStatus(text) : text)
      output.rows(['MEMBER', 'STATUS', 'INCARNATION', 'REPORTED BY'], disagreements.flatMap(toRows), style)
    }
    for (const note of describeComparison(response)) process.stderr.write(`${escapeForTerminal(note)}\n`)
  }
  if (disagreements.length + silent.length > 0) process.exitCode = EXIT.partial
}

function toRows({ member, variants }: Disagreement): string[][] {
  return variants.map(({ status, incarnation, by }) => [member, status, String(incarnation), by.join(', ')])
}

function describeComparison({ compared, disagreements, silent, unsupported, failed }: ViewsResponse): string[] {
  const verdict = disagreements.length === 0 ? 'all views agree' : `views differ for ${disagreements.length}`
  return [
    `compared ${compared.length} members: ${verdict}`,
    ...(disagreements.length === 0 ? [] : ['if this persists for a minute, run "hearsay why" for those members']),
    ...(silent.length === 0 ? [] : [`no response from ${silent.join(', ')}`]),
    ...(unsupported.length === 0
      ? []
      : [`skipped, because Serf agents do not report their view: ${unsupported.join(', ')}`]),
    ...(failed.length === 0
      ? []
      : [`skipped, because they are marked failed: ${failed.join(', ')}; if they are running, their views may differ`]),
  ]
}
