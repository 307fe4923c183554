import { type ClientOptions, createContext } from '../command-context.ts'
import { rethrowFileError } from '../store/file-errors.ts'
import { untilInterrupted } from '../until-interrupted.ts'

/** The flags of `hearsay store backup` and `hearsay map backup`. */
export interface BackupFlags extends ClientOptions {
  readonly force?: boolean
}

/** Saves the backup of a store or a map, and prints what it contains. @param selector - The request's parameters that name it. */
export async function downloadBackup(
  noun: 'store' | 'map',
  selector: Readonly<Record<string, string | undefined>>,
  path: string,
  flags: BackupFlags,
): Promise<void> {
  const { saveBackup } = await import('hearsay/unstable/admin')
  const { ProgressBar } = await import('../output/progress.ts')
  const { client, output } = createContext(flags)
  const { force } = flags
  const { name, ...counts } = await untilInterrupted(async (signal) => {
    using bar = new ProgressBar()
    const chunks = client.backUp(noun, { ...selector, force: force?.toString() }, signal)
    return await saveBackup(path, chunks, { noun, force, onProgress: (done) => bar.update('saving', done) })
  }).catch(rethrowFileError)
  const result = { [noun]: name, ...counts }
  if (output.mode === 'json') output.json(result)
  else output.fields(result)
}
