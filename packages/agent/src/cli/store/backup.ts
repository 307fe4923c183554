import { randomInt } from 'node:crypto'
import { Command } from 'commander'
import type { BackupResult } from 'hearsay'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { untilInterrupted } from '../until-interrupted.ts'
import { rethrowFileError } from './file-errors.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

interface BackupCommandOptions extends StoreCommandOptions {
  readonly force?: boolean
}

/** `hearsay store backup`. */
export function backupCommand(): Command {
  const command = new Command('backup')
    .description('save a backup of the agent’s replica to a file, while the store keeps serving')
    .argument('<FILE>', 'the file on this machine; an existing one is replaced once the backup is complete')
    .option('--force', 'back up a replica that has not caught up, and let a backup without keys replace any file')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store backup inventory.backup --store inventory'])
}

async function run(path: string, options: BackupCommandOptions): Promise<void> {
  const { output } = createContext(options)
  const result = await untilInterrupted((signal) => download(path, options, signal)).catch(rethrowFileError)
  if (output.mode === 'json') output.json(result)
  else output.fields({ ...result })
}

/** Verifies the backup as it arrives, so that only a complete one gets the file's name. */
async function download(
  path: string,
  { force, ...options }: BackupCommandOptions,
  signal: AbortSignal,
): Promise<BackupResult & { store: string }> {
  const { BackupDecoder, hasValue, writeBackupFile } = await import('hearsay/internal')
  const { NODE_FILES } = await import('hearsay-common/node')
  const { ProgressBar } = await import('../output/progress.ts')
  using bar = new ProgressBar()
  const chunks = createContext(options).client.backUpStore(
    { ...storeParameter(options), force: force?.toString() },
    signal,
  )
  return await writeBackupFile(NODE_FILES, { path, id: randomInt(2 ** 32), force }, async (write) => {
    const counts = { keys: 0, tombstones: 0, bytes: 0 }
    const decoder = new BackupDecoder(async () => {
      const next = await chunks.next()
      if (next.done === true) return undefined
      counts.bytes += next.value.length
      await write(next.value)
      return next.value
    }, 'the backup from the agent')
    const { store, expectedRecords } = await decoder.header()
    for (let page = await decoder.page(); page !== undefined; page = await decoder.page()) {
      for (const record of page) counts[hasValue(record) ? 'keys' : 'tombstones']++
      bar.update('saving', (counts.keys + counts.tombstones) / Math.max(1, expectedRecords))
    }
    return { store, ...counts }
  }).finally(() => chunks.return(undefined))
}
