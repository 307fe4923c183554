import { Command } from 'commander'
import pc from 'picocolors'
import type { Diagnosed, Verdict } from '../../index.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay doctor`. */
export function doctorCommand(): Command {
  const command = new Command('doctor')
    .description('looks at everything that is known to go wrong, and says what to do')
    .action(run)
  return examples(addClientOptions(command), ['hearsay doctor', 'hearsay doctor --json | jq .checks'])
}

const VERDICT_COLUMN = 0
const COLOURS: Readonly<Record<Verdict, (text: string) => string>> = {
  ok: pc.green,
  warning: pc.yellow,
  failed: pc.red,
  unknown: pc.dim,
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.doctor()
  if (output.mode === 'json') output.json(answer)
  else {
    const style = (column: number, text: string): string =>
      column === VERDICT_COLUMN ? (COLOURS[text as Verdict] ?? pc.white)(text) : text
    output.rows(['VERDICT', 'CHECK', 'FOUND'], answer.checks.flatMap(rowsOf), style)
  }
  const isIll = answer.checks.some(({ verdict }) => verdict === 'warning' || verdict === 'failed')
  if (isIll) process.exitCode = EXIT.partial
}

/** What to do stands below what was found. */
function rowsOf({ verdict, check, says, advice }: Diagnosed): string[][] {
  return [[verdict, check, says], ...(advice === null ? [] : [['', '', `→ ${advice}`]])]
}
