import type { RestoreResult } from 'hearsay'
import type { ShardedMapRestoreResult } from 'hearsay/plugins'
import type { RestoreChange } from 'hearsay/unstable/admin'
import { escapeForTerminal, plural } from 'hearsay-common'
import { Upload } from '../agent-connection.ts'
import { type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { Output } from '../output/output.ts'
import type { ProgressBar } from '../output/progress.ts'
import { rethrowFileError } from '../store/file-errors.ts'
import type { SelectionOptions } from '../store/store-options.ts'
import { untilInterrupted } from '../until-interrupted.ts'

/** The flags of the commands that restore a backup. */
export interface RestoreFlags extends ClientOptions, SelectionOptions {
  readonly overwrite?: boolean
  readonly force?: boolean
  readonly dryRun?: boolean
}

/** The result of restoring a store or a map. */
export type UploadResult = RestoreResult & Partial<Pick<ShardedMapRestoreResult, 'leftOut' | 'explanation'>>

/** The parameters of a request that name a store or a map. */
type Selector = Readonly<Record<string, string | undefined>>

/** Restores a store or a map from a file, and prints the result. */
export async function restoreFile(
  noun: 'store' | 'map',
  selector: Selector,
  path: string,
  flags: RestoreFlags,
): Promise<void> {
  const { output } = createContext(flags)
  const result = await untilInterrupted((signal) => uploadFile(noun, selector, path, flags, signal)).catch(
    rethrowFileError,
  )
  const { restored, deleted, quarantined, skipped, superseded, explanation } = result
  const counts = { restored, deleted, ...(noun === 'store' && { quarantined }), skipped }
  if (output.mode === 'json') output.json(result)
  printCounts(output, counts, flags)
  if (flags.dryRun !== true && quarantined > 0) {
    const advice = 'see "hearsay store quarantine"'
    process.stderr.write(`${plural(quarantined, 'key')} may have been deleted since the backup: ${advice}\n`)
  }
  if (explanation) process.stderr.write(`left out ${escapeForTerminal(explanation)}\n`)
  if (superseded === 0 || noun === 'map') return
  const advice =
    flags.overwrite === true ? '' : ': to undo that, add --overwrite, with --key or --prefix to select keys'
  process.stderr.write(`skipped ${plural(superseded, 'key')} deleted or overwritten since the backup${advice}\n`)
}

/** Prints a restore's counts for people. After a dry run, standard output has only the list of changes. */
export function printCounts(output: Output, counts: Readonly<Record<string, number>>, { dryRun }: RestoreFlags): void {
  const summary = Object.entries(counts).map(([label, count]) => `${count} ${label}`)
  if (dryRun === true) process.stderr.write(`dry run, nothing was written: ${summary.join(', ')}\n`)
  else if (output.mode !== 'json') output.fields(counts)
}

/** Sends a backup to the agent, and follows its restore. It prints the changes of a dry run. */
export async function uploadBackup(
  noun: 'store' | 'map',
  selector: Selector,
  backup: Upload,
  flags: RestoreFlags,
  { signal, bar }: { readonly signal: AbortSignal; readonly bar: Pick<ProgressBar, 'update'> | undefined },
): Promise<UploadResult> {
  const { client, output } = createContext(flags)
  const { overwrite, force, prefix, key, dryRun } = flags
  const query = {
    ...selector,
    mode: overwrite === true ? 'overwrite' : 'merge',
    prefix,
    key,
    force: force?.toString(),
    dryRun: dryRun?.toString(),
  }
  for await (const line of client.restore(noun, query, backup, signal)) {
    if (line.type === 'error')
      throw new CliError(EXIT.failed, `the restore is incomplete: ${escapeForTerminal(line.message)}`)
    if (line.type === 'done') {
      const { type: _type, ...result } = line
      return result
    }
    if (line.type === 'change') printChange(output, line)
    else bar?.update('restoring', line.records / Math.max(1, line.totalRecords))
  }
  throw new CliError(EXIT.unreachable, 'the agent stopped during the restore')
}

function printChange(output: Output, { change, key }: RestoreChange): void {
  if (output.mode === 'json') output.json({ change, key })
  else output.line(`${change}\t${escapeForTerminal(key)}`)
}

async function uploadFile(
  noun: 'store' | 'map',
  selector: Selector,
  path: string,
  flags: RestoreFlags,
  signal: AbortSignal,
): Promise<UploadResult> {
  const { fileError, readFileChunks } = await import('hearsay-common/io')
  const { NODE_FILES } = await import('hearsay-common/node')
  const { ProgressBar } = await import('../output/progress.ts')
  const status = await NODE_FILES.stat(path).catch((error: unknown) => Promise.reject(fileError(error, path)))
  const bytes = status?.size ?? 0
  const file = readFileChunks(NODE_FILES, path)
  const first = await file.next() // an unreadable file fails before the request
  using bar = flags.dryRun === true ? undefined : new ProgressBar() // it would be drawn over the list of changes
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let next = first, sent = 0; next.done !== true; next = await file.next()) {
      sent += next.value.length
      bar?.update('sending', sent / Math.max(1, bytes))
      yield next.value
    }
    bar?.update('verifying')
  }
  try {
    return await uploadBackup(noun, selector, new Upload(bytes, chunks()), flags, { signal, bar })
  } finally {
    await file.return(undefined)
  }
}
