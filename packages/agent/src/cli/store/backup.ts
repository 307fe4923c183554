import { Command } from 'commander'
import { type BackupFlags, downloadBackup } from '../backup/download.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

/** `hearsay store backup`. */
export function backupCommand(): Command {
  const command = new Command('backup')
    .description('save a backup of the agent’s replica to a file, while the store keeps serving')
    .argument('<FILE>', 'the file on this machine; an existing one is replaced once the backup is complete')
    .option('--force', 'back up a replica that has not caught up, and let a backup without keys replace any file')
    .action((path: string, options: StoreCommandOptions & BackupFlags) =>
      downloadBackup('store', storeParameter(options), path, options),
    )
  return examples(addStoreOptions(command), ['hearsay store backup inventory.backup --store inventory'])
}
