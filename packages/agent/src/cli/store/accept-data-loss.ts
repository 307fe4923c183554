import { Command } from 'commander'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

/** `hearsay store accept-data-loss`. */
export function acceptDataLossCommand(): Command {
  const command = new Command('accept-data-loss')
    .description('continue with the keys that are left, after the only complete replica was lost during a sync')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store accept-data-loss --store inventory'])
}

async function run(options: StoreCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.acceptDataLoss(storeParameter(options))
  if (output.mode === 'json') output.json(response)
  else output.fields({ keys: response.keys })
}
