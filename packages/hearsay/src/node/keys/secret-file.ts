import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { flushFolder } from '../flush-folder.ts'
import { fileError } from '../payloads/file-error.ts'

/** Nobody but the owner reads or writes it. */
const MODE = 0o600

/**
 * Writes a file that only its owner may read. Whatever happens meanwhile, there is the old text or the new one, whole.
 * @throws HearsayError ERR_DISK_FULL, ERR_NO_SUCH_FILE for its folder, ERR_FILE
 */
export async function writeSecretFile(path: string, text: string): Promise<void> {
  const draft = `${path}.new`
  try {
    await rm(draft, { force: true }) // of an earlier life, perhaps with another mode
    await fill(await open(draft, 'wx', MODE), text)
    await rename(draft, path)
    await flushFolder(dirname(path))
  } catch (error) {
    await rm(draft, { force: true }).catch(() => {}) // the first fault is the one to tell
    throw fileError(error, path)
  }
}

async function fill(file: FileHandle, text: string): Promise<void> {
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
}
