import { Command, InvalidArgumentError } from 'commander'
import pc from 'picocolors'
import type { ChangeLine } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { contextOf } from '../command-context.ts'
import { follow, type FollowOptions } from '../follow.ts'
import { examples } from '../help.ts'
import { countUpTo, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'
import { valueCell } from './stored-cells.ts'

interface WatchOptions extends StoreOptions, FollowOptions {
  readonly since?: string
}

/** `hearsay store watch`. */
export function watchCommand(): Command {
  const command = new Command('watch')
    .description('shows changes as they come to the agent')
    .argument('[PREFIX]', 'how the keys begin', '')
    .option(
      '--since <VERSION>',
      'also what has changed after it, as an earlier watch or set told it; 0 is all',
      version,
    )
    .option('--count <N>', 'end after so many changes', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--seconds <S>', 'end after so many seconds', timerSeconds)
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store watch stock/',
    'hearsay store watch --since 0 --json | jq -r .key',
  ])
}

async function run(prefix: string, { since, count, seconds, ...options }: WatchOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const query = { ...storeOf(options), prefix, ...(since === undefined ? {} : { since }) }
  const changes = (limit?: AbortSignal): AsyncIterable<ChangeLine> => client.watchStore(query, limit)
  await follow(client, changes, { count, seconds }, (change) => {
    print(output, change)
    return true
  })
}

function print(output: Output, change: ChangeLine): void {
  if (output.mode === 'json') return output.json(change)
  const { version: at, key, entry } = change
  const what = entry === null ? ['deleted', ''] : ['set', valueCell(entry)]
  const cells = [String(at), key, ...what].map(visible)
  output.line(output.mode === 'tsv' ? cells.join('\t') : `${cells[1]} ${pc.dim(cells[2] ?? '')} ${cells[3]}`.trimEnd())
}

function version(text: string): string {
  if (/^\d{1,16}$/.test(text)) return text
  throw new InvalidArgumentError('It must be a whole number.')
}
