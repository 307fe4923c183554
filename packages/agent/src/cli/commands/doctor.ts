import { Command } from 'commander'
import pc from 'picocolors'
import type { CheckResult, Verdict } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay doctor`. */
export function doctorCommand(): Command {
  const command = new Command('doctor').description('check for known problems and suggest fixes').action(run)
  return examples(addClientOptions(command), ['hearsay doctor', 'hearsay doctor --json | jq .checks'])
}

const VERDICT_COLUMN = 0
const COLORS: Readonly<Record<Verdict, (text: string) => string>> = {
  ok: pc.green,
  warning: pc.yellow,
  failed: pc.red,
  unknown: pc.dim,
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.doctor()
  if (output.mode === 'json') output.json(response)
  else {
    const style = (column: number, text: string): string =>
      column === VERDICT_COLUMN ? (COLORS[text as Verdict] ?? pc.white)(text) : text
    output.rows(['VERDICT', 'CHECK', 'DETAILS'], response.checks.flatMap(toRows), style)
  }
  const hasProblems = response.checks.some(({ verdict }) => verdict === 'warning' || verdict === 'failed')
  if (hasProblems) process.exitCode = EXIT.partial
}

/** Returns a row for the finding, followed by a row for its advice. */
function toRows({ verdict, check, message, advice }: CheckResult): string[][] {
  return [[verdict, check, message], ...(advice === null ? [] : [['', '', `→ ${advice}`]])]
}
