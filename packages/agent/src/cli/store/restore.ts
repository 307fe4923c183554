import { Command } from 'commander'
import { type RestoreFlags, restoreFile } from '../backup/upload.ts'
import { examples } from '../help.ts'
import { addSelectionOptions, addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

interface RestoreCommandOptions extends StoreCommandOptions, RestoreFlags {
  readonly fromStore?: string
}

/** `hearsay store restore`. */
export function restoreCommand(): Command {
  const command = new Command('restore')
    .description('verify a backup and merge it into the store; newer writes and deletions win')
    .argument('<FILE>', 'the backup on this machine')
    .option('--overwrite', 'write the values as new writes, which undoes later writes and deletions of those keys')
    .option('--dry-run', 'list the keys that would change, and write nothing')
    .option('--from-store <NAME>', 'name of the store that was backed up, if it is another one')
    .action((path: string, options: RestoreCommandOptions) =>
      restoreFile('store', { ...storeParameter(options), fromStore: options.fromStore }, path, options),
    )
  return examples(addStoreOptions(addSelectionOptions(command)), [
    'hearsay store restore inventory.backup --store inventory',
    'hearsay store restore inventory.backup --overwrite --key stock/apples',
    'hearsay store restore inventory.backup --overwrite --prefix stock/ --dry-run',
  ])
}
