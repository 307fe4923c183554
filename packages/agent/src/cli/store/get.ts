import { Command } from 'commander'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'

/** `hearsay store get`. */
export function getCommand(): Command {
  const command = new Command('get')
    .description('prints the value of a key, byte for byte')
    .argument('<KEY>', 'which key')
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store get stock/apples',
    'hearsay store get logo --store assets > logo.png',
    'hearsay store get stock/apples --json | jq .writtenAt',
  ])
}

async function run(key: string, options: StoreOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const entry = await client.getKey({ ...storeOf(options), key })
  const { text, payload, others } = entry
  if (output.mode === 'json') return output.json(entry)
  if (output.mode === 'tsv') process.stdout.write(Buffer.from(payload, 'base64'))
  else output.line((text ?? `(${payload})`).split('\n').map(visible).join('\n'))
  if (others.length === 0) return
  process.stderr.write(`${others.length} other values did not know of this one: --json shows them\n`)
}
