import { HearsayError } from 'hearsay-common'
import { type FileSystem, readFileChunks, writeFileAtomically } from 'hearsay-common/io'
import { BackupDecoder, type BackupKind, type BackupRecord } from './format.ts'

/**
 * Writes a backup file atomically. An empty backup replaces a nonempty backup only if `force` is set.
 *
 * @param id - Makes the temporary name unique.
 * @throws {HearsayError} `ERR_REFUSED`, or the errors of `writeFileAtomically`.
 */
export function writeBackupFile<R extends { readonly keys: number }>(
  kind: BackupKind<unknown, BackupRecord>,
  files: FileSystem,
  { path, id, force }: { readonly path: string; readonly id: number; readonly force: boolean | undefined },
  produce: (write: (chunk: Uint8Array) => Promise<void>) => Promise<R>,
): Promise<R> {
  return writeFileAtomically(files, path, id, async (write) => {
    const result = await produce(write)
    if (result.keys > 0 || force === true || !(await mayHaveKeys(kind, files, path))) return result
    const advice = 'check that this node is in the right cluster, choose another file, or pass force (--force)'
    throw new HearsayError('ERR_REFUSED', `the ${kind.noun} has no keys, so ${path} was not replaced: ${advice}`)
  })
}

/**
 * Returns whether an existing backup file might contain keys. An undecodable file counts as containing keys, because it
 * could be a damaged backup or use a newer format.
 */
async function mayHaveKeys(kind: BackupKind<unknown, BackupRecord>, files: FileSystem, path: string): Promise<boolean> {
  const chunks = readFileChunks(files, path)
  const decoder = new BackupDecoder(kind, async () => (await chunks.next()).value as Uint8Array | undefined, path)
  try {
    if (((await files.stat(path))?.size ?? 0) === 0) return false
    await decoder.header()
    for (let page = await decoder.page(); page !== undefined; page = await decoder.page())
      if (page.some((record) => kind.hasValue(record))) return true
    return false
  } catch {
    return true
  } finally {
    await chunks.return(undefined)
  }
}
