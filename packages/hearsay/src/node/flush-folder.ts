import { open } from 'node:fs/promises'

/**
 * Calls fsync on a directory so that new entries survive a power loss. Does nothing on Windows, which has no
 * equivalent.
 */
export async function flushFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
