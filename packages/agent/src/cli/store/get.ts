import { Command } from 'commander'
import { escapeForTerminal, plural } from 'hearsay-common'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'
import { valueCell } from './stored-cells.ts'

/** `hearsay store get`. */
export function getCommand(): Command {
  const command = new Command('get')
    .description('print the value of a key')
    .argument('<KEY>', 'the key to read')
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store get stock/apples',
    'hearsay store get logo --store assets > logo.png',
    'hearsay store get stock/apples --json | jq .writtenAt',
  ])
}

async function run(key: string, options: StoreCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const entry = await client.getKey({ ...storeParameter(options), key })
  const { payload, others, writer } = entry
  if (output.mode === 'json') return output.json(entry)
  if (output.mode === 'tsv') process.stdout.write(Buffer.from(payload, 'base64'))
  else output.line(valueCell(entry).split('\n').map(escapeForTerminal).join('\n'))
  if (writer !== undefined) process.stderr.write(`written by ${escapeForTerminal(writer)}\n`)
  if (others.length === 0) return
  process.stderr.write(`this key has ${plural(others.length, 'other concurrent value')}: use --json to see all\n`)
}
