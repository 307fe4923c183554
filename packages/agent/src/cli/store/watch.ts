import { Command, InvalidArgumentError } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import pc from 'picocolors'
import type { ChangeLine } from '../../index.ts'
import { createContext } from '../command-context.ts'
import { follow, type FollowOptions } from '../follow.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'
import { valueCell, writerCell } from './stored-cells.ts'

interface WatchOptions extends StoreCommandOptions, FollowOptions {
  readonly since?: string
}

/** `hearsay store watch`. */
export function watchCommand(): Command {
  const command = new Command('watch')
    .description('print changes as the agent receives them')
    .argument('[PREFIX]', 'watch only keys with this prefix', '')
    .option(
      '--since <VERSION>',
      'start after this version, from an earlier watch or set; 0 includes all entries',
      version,
    )
    .option('--count <N>', 'exit after this many changes', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--timeout <DURATION>', durationHelp('exit after this time'), timerSeconds)
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store watch stock/',
    'hearsay store watch --since 0 --json | jq -r .key',
  ])
}

async function run(prefix: string, { since, count, timeout, ...options }: WatchOptions): Promise<void> {
  const { client, output } = createContext(options)
  const query = { ...storeParameter(options), prefix, ...(since === undefined ? {} : { since }) }
  const changes = (limit?: AbortSignal): AsyncIterable<ChangeLine> => client.watchStore(query, limit)
  await follow(client, changes, { count, timeout }, (change) => {
    print(output, change)
    return true
  })
}

function print(output: Output, change: ChangeLine): void {
  if (output.mode === 'json') return output.json(change)
  const { version: at, key, entry } = change
  const action = entry === null ? ['deleted', ''] : ['set', valueCell(entry)]
  const cells = [String(at), key, ...action, ...writerCell(change, output)].map(escapeForTerminal)
  output.line(
    output.mode === 'tsv'
      ? cells.join('\t')
      : `${cells[1]} ${pc.dim(cells[2] ?? '')} ${cells.slice(3).join('  ')}`.trimEnd(),
  )
}

function version(text: string): string {
  if (/^\d{1,16}$/.test(text)) return text
  throw new InvalidArgumentError('It must be a whole number.')
}
