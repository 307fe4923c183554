import { existsSync } from 'node:fs'
import { access, constants, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { HearsayError } from 'hearsay'
import { fileError, writeFileAtomically } from 'hearsay-common/io'
import { createFolder, NODE_FILES } from 'hearsay-common/node'
import { checkFolder, lockFolder } from 'hearsay/admin'
import { catalog } from 'hearsay/plugins'
import { assertFormat } from './services/journal.ts'
import { listStoreFolders, storeFolder } from './store-folders.ts'

/** The format version of the data directory. Increase it when the format of any file in the directory changes. */
const FORMAT = 1

/**
 * Creates the data directory if it is missing, and locks it. If any part of the directory is unusable, the call fails
 * without changing any data.
 *
 * @returns The lock.
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BUSY`, `ERR_CORRUPT`, `ERR_DISK_FULL`, `ERR_FILE` or `ERR_UNSUPPORTED`.
 */
export async function openDataDir(path: string, datacenter = 'dc1'): Promise<{ close(): Promise<void> }> {
  catalog({ datacenter }) // validates the name before it is recorded
  const file = join(path, '.meta.json')
  let lock: { close(): Promise<void> } | undefined
  try {
    await createFolder(resolve(path))
    await access(path, constants.R_OK | constants.W_OK | constants.X_OK)
    const isRecorded = await checkMetadata(file, path, datacenter)
    lock = await lockFolder(join(path, '.lock'))
    const stores = (await listStoreFolders(path)).map((name) => storeFolder(path, name))
    const [external, strong] = [join(path, '.external-nodes'), join(path, '.strong-store')]
    for (const folder of [...stores, external, strong])
      if (existsSync(folder)) await checkFolder(folder, folder === strong ? 'strong' : 'replicated')
    const metadata = Buffer.from(`${JSON.stringify({ format: FORMAT, datacenter })}\n`)
    if (!isRecorded) await writeFileAtomically(NODE_FILES, file, Date.now(), (write) => write(metadata))
    return lock
  } catch (cause) {
    await lock?.close()
    const error = fileError(cause, path)
    const problem = PROBLEMS[(error.cause as NodeJS.ErrnoException | undefined)?.code ?? ''] ?? PROBLEMS[error.code]
    throw problem === undefined
      ? error
      : new HearsayError(error.code, `the data directory ${path} ${problem}`, { cause })
  }
}

const PROBLEMS: Readonly<Record<string, string>> = {
  EROFS: 'is on a read-only file system: mount it for writing, or choose another dataDir',
  EACCES: "is not writable: give it and all of its files to the agent's user",
  ERR_BUSY: 'is in use by another agent: stop that agent, or give each agent its own dataDir',
  ERR_DISK_FULL: 'is on a full disk: free up space, and start the agent again',
}

/** Checks the metadata file, and returns whether it exists. */
async function checkMetadata(file: string, path: string, datacenter: string): Promise<boolean> {
  if (!existsSync(file)) return false
  const saved = await readFile(file, 'utf8').then((text) => {
    try {
      const { format, datacenter: name } = JSON.parse(text) as { format?: unknown; datacenter?: unknown }
      return { format, name }
    } catch {
      throw new HearsayError('ERR_CORRUPT', `${file} is damaged: remove it`)
    }
  })
  assertFormat(saved.format, `the data directory ${path}`, FORMAT)
  if (saved.name === datacenter) return true
  const problem = `holds the data of the datacenter "${String(saved.name)}", but this agent is in "${datacenter}"`
  throw new HearsayError('ERR_BAD_OPTION', `${path} ${problem}: correct datacenter, or use an empty data directory`)
}
