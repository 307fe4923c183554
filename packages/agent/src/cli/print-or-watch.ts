import { setTimeout as sleep } from 'node:timers/promises'
import { CliError, EXIT } from './exit-codes.ts'
import { Output } from './output/output.ts'

const WATCH_INTERVAL_MS = 1000

/**
 * Prints the result once, or every second with `--watch`. In watch mode, table output is redrawn in place, and JSON
 * output is appended.
 */
export async function printOrWatch(
  output: Output,
  { watch = false }: { readonly watch?: boolean },
  print: (output: Output) => Promise<void>,
): Promise<void> {
  if (!watch) return print(output)
  if (output.mode === 'tsv') throw new CliError(EXIT.usage, '--watch requires a terminal; use --json in scripts')
  const { default: logUpdate } = await import('log-update')
  for (;;) {
    await print(output.mode === 'json' ? output : new Output('human', (text) => logUpdate(text.trimEnd())))
    await sleep(WATCH_INTERVAL_MS)
  }
}
