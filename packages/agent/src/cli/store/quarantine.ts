import { Command, Option } from 'commander'
import { plural } from 'hearsay-common'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { printEntries } from './list.ts'
import {
  addSelectionOptions,
  addStoreOptions,
  type SelectionOptions,
  storeParameter,
  type StoreCommandOptions,
} from './store-options.ts'

interface QuarantineOptions extends StoreCommandOptions, SelectionOptions {
  readonly restore?: boolean
  readonly discard?: boolean
}

/** `hearsay store quarantine`. */
export function quarantineCommand(): Command {
  const command = new Command('quarantine')
    .description('list, restore or discard the keys that the agent has set aside because they may have been deleted')
    .addOption(new Option('--restore', 'write the keys back to the store, on all replicas').conflicts('discard'))
    .option('--discard', 'remove the keys for good')
    .action(run)
  return examples(addStoreOptions(addSelectionOptions(command)), [
    'hearsay store quarantine --store inventory',
    'hearsay store quarantine --key stock/apples --restore',
    'hearsay store quarantine --discard',
  ])
}

async function run({ prefix, key: keys, restore, discard, ...options }: QuarantineOptions): Promise<void> {
  const { client, output } = createContext(options)
  const query = { ...storeParameter(options), prefix, keys }
  if (restore !== true && discard !== true) return printEntries(client.quarantinedEntries(query), options)
  const response = await client.releaseQuarantined(restore === true ? 'restore' : 'discard', query)
  const done = restore === true ? 'restored' : 'discarded'
  if (output.mode === 'json') output.json(response)
  else output.fields({ [done]: response.keys, remaining: response.remaining })
  const expected = keys === undefined ? Number(prefix !== undefined) : new Set(keys).size
  if (response.keys >= expected) return
  const subject =
    keys === undefined ? 'no key with that prefix was' : `${plural(expected - response.keys, 'key')} could not be`
  const cause = restore === true ? 'not in the quarantine, expired, or in the store again' : 'not in the quarantine'
  throw new CliError(EXIT.notFound, `${subject} ${done}: ${cause}`)
}
