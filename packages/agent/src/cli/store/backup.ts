import { randomInt } from 'node:crypto'
import { Command } from 'commander'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { untilInterrupted } from '../until-interrupted.ts'
import { rethrowFileError } from './file-errors.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

/** `hearsay store backup`. */
export function backupCommand(): Command {
  const command = new Command('backup')
    .description('save a backup of the agent’s replica to a file, while the store keeps serving')
    .argument('<FILE>', 'the file on this machine; an existing one is replaced once the backup is complete')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store backup inventory.backup --store inventory'])
}

async function run(path: string, options: StoreCommandOptions): Promise<void> {
  const { output } = createContext(options)
  const result = await untilInterrupted((signal) => download(path, options, signal)).catch(rethrowFileError)
  if (output.mode === 'json') output.json(result)
  else output.rows(['STORE', 'KEYS', 'TOMBSTONES', 'BYTES'], [Object.values(result).map(String)])
}

/** Verifies the backup as it arrives, so that only a complete one gets the file's name. */
async function download(path: string, options: StoreCommandOptions, signal: AbortSignal): Promise<object> {
  const { BackupDecoder, hasValue, NODE_FILES, writeFileAtomically } = await import('hearsay/internal')
  const { ProgressBar } = await import('../output/progress.ts')
  using bar = new ProgressBar()
  const chunks = createContext(options).client.backUpStore(storeParameter(options), signal)
  return await writeFileAtomically(NODE_FILES, path, randomInt(2 ** 32), async (write) => {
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
