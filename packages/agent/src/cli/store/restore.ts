import { Command } from 'commander'
import type { RestoreResult } from 'hearsay'
import { escapeForTerminal } from 'hearsay/internal/base'
import { Upload } from '../agent-connection.ts'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { rethrowFileError } from './file-errors.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

interface RestoreCommandOptions extends StoreCommandOptions {
  readonly overwrite?: boolean
  readonly prefix?: string
  readonly fromStore?: string
}

/** `hearsay store restore`. */
export function restoreCommand(): Command {
  const command = new Command('restore')
    .description('verify a backup and merge it into the store; newer writes and deletions win')
    .argument('<FILE>', 'the backup on this machine')
    .option('--overwrite', 'write the values as new writes, which undoes later writes and deletions of those keys')
    .option('--prefix <PREFIX>', 'restore only keys with this prefix')
    .option('--from-store <NAME>', 'name of the store that was backed up, if it is another one')
    .action(run)
  return examples(addStoreOptions(command), [
    'hearsay store restore inventory.backup --store inventory',
    'hearsay store restore inventory.backup --overwrite --prefix stock/',
  ])
}

async function run(path: string, options: RestoreCommandOptions): Promise<void> {
  const { output } = createContext(options)
  const result = await upload(path, options).catch(rethrowFileError)
  const { restored, deleted, quarantined, skipped } = result
  if (output.mode === 'json') output.json(result)
  else
    output.rows(
      ['RESTORED', 'DELETED', 'QUARANTINED', 'SKIPPED'],
      [[restored, deleted, quarantined, skipped].map(String)],
    )
  if (quarantined > 0)
    process.stderr.write(`${quarantined} keys may have been deleted since the backup: see "hearsay store quarantine"\n`)
}

async function upload(path: string, options: RestoreCommandOptions): Promise<RestoreResult> {
  const { fileError, NODE_FILES, readFileChunks } = await import('hearsay/internal')
  const { ProgressBar } = await import('../output/progress.ts')
  const { overwrite, prefix, fromStore } = options
  const status = await NODE_FILES.stat(path).catch((error: unknown) => Promise.reject(fileError(error, path)))
  const bytes = status?.size ?? 0
  const file = readFileChunks(NODE_FILES, path)
  const first = await file.next() // an unreadable file fails before the request
  using bar = new ProgressBar()
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let next = first, sent = 0; next.done !== true; next = await file.next()) {
      bar.update('sending', (sent += next.value.length) / Math.max(1, bytes))
      yield next.value
    }
    bar.update('verifying')
  }
  const query = { ...storeParameter(options), mode: overwrite === true ? 'overwrite' : 'merge', prefix, fromStore }
  try {
    for await (const line of createContext(options).client.restoreStore(query, new Upload(bytes, chunks()))) {
      if (line.type === 'error')
        throw new CliError(EXIT.failed, `the restore is incomplete: ${escapeForTerminal(line.message)}`)
      if (line.type === 'progress') bar.update('restoring', line.records / Math.max(1, line.totalRecords))
      else {
        const { type: _type, ...result } = line
        return result
      }
    }
  } finally {
    await file.return(undefined)
  }
  throw new CliError(EXIT.unreachable, 'the agent stopped during the restore')
}
