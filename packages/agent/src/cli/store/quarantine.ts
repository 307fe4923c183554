import { Command, Option } from 'commander'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { printEntries } from './list.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

interface QuarantineOptions extends StoreCommandOptions {
  readonly prefix?: string
  readonly restore?: boolean
  readonly discard?: boolean
}

/** `hearsay store quarantine`. */
export function quarantineCommand(): Command {
  const command = new Command('quarantine')
    .description('list, restore or discard the keys that the agent has set aside because they may have been deleted')
    .option('--prefix <PREFIX>', 'only keys with this prefix')
    .addOption(new Option('--restore', 'write the keys back to the store, on all replicas').conflicts('discard'))
    .option('--discard', 'remove the keys for good')
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store quarantine --store inventory',
    'hearsay store quarantine --prefix stock/ --restore',
    'hearsay store quarantine --discard',
  ])
}

async function run({ prefix = '', restore, discard, ...options }: QuarantineOptions): Promise<void> {
  const { client, output } = createContext(options)
  const query = { ...storeParameter(options), prefix }
  if (restore !== true && discard !== true) return printEntries(client.quarantinedEntries(query), options)
  const response = await client.releaseQuarantined(restore === true ? 'restore' : 'discard', query)
  if (output.mode === 'json') return output.json(response)
  const header = [restore === true ? 'RESTORED' : 'DISCARDED', 'REMAINING']
  output.rows(header, [[String(response.keys), String(response.remaining)]])
}
