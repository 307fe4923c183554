import { Command } from 'commander'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'
import { dateAndTime, valueCell } from './stored-cells.ts'

interface ListOptions extends StoreOptions {
  readonly keys?: boolean
}

/** `hearsay store ls`. */
export function listCommand(): Command {
  const command = new Command('ls')
    .description('lists keys in order, when they were written, and their values')
    .argument('[PREFIX]', 'how the keys begin', '')
    .option('--keys', 'the keys alone')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store ls stock/', 'hearsay store ls --keys | wc -l'])
}

/** A line at a time: there may be a million. */
async function run(prefix: string, { keys, ...options }: ListOptions): Promise<void> {
  const { client, output } = contextOf(options)
  for await (const entry of client.storeEntries({ ...storeOf(options), prefix })) {
    const cells = [entry.key, ...(keys === true ? [] : [dateAndTime(entry.writtenAt), valueCell(entry)])]
    if (output.mode === 'json') output.json(keys === true ? { key: entry.key } : entry)
    else output.line(cells.map(visible).join(output.mode === 'tsv' ? '\t' : '  '))
  }
}
