import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { flushFolder } from '../flush-folder.ts'
import { fileError } from '../payloads/file-error.ts'

/** Read and write access for the owner only. */
const MODE = 0o600

/**
 * Atomically writes a file that only its owner can read.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` if the directory does not exist, or `ERR_FILE`.
 */
export async function writeSecretFile(path: string, text: string): Promise<void> {
  const tempPath = `${path}.new`
  try {
    await rm(tempPath, { force: true }) // a leftover from a previous run may have a different mode
    await writeAndClose(await open(tempPath, 'wx', MODE), text)
    await rename(tempPath, path)
    await flushFolder(dirname(path))
  } catch (error) {
    await rm(tempPath, { force: true }).catch(() => {}) // report the original error instead
    throw fileError(error, path)
  }
}

async function writeAndClose(file: FileHandle, text: string): Promise<void> {
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
}
