import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { HearsayError } from 'hearsay'
import { encodeUtf8, toHex } from 'hearsay-common'
import { fileError, writeFileAtomically } from 'hearsay-common/io'
import { NODE_FILES } from 'hearsay-common/node'
import { sha256 } from 'hearsay/core'

/** Matches store names that are safe as folder names on every file system. */
const SAFE_NAME = /^[a-z0-9_-][a-z0-9._-]{0,99}$/
const HASHED_NAME = /^~[0-9a-f]{64}$/
const DATABASE_FILE = 'records.mdb'
/** The file that holds a store's real name, if the store's folder is named after a hash. */
const NAME_FILE = 'name'
/**
 * The file that marks a store as provisional (temporary). A store is provisional if it was empty when it was opened on
 * demand.
 */
const PROVISIONAL_FILE = 'provisional'

/** Returns a store's folder. If the store's name is not safe as a folder name, a hash of the name is used. */
export function storeFolder(dataDir: string, store: string): string {
  return join(dataDir, SAFE_NAME.test(store) ? store : `~${toHex(sha256(encodeUtf8(store)))}`)
}

/**
 * Records the store's name in a file in the store's folder. Does nothing if the folder is already named after the
 * store.
 * @throws {HearsayError}
 */
export async function labelStoreFolder(dataDir: string, store: string): Promise<void> {
  const path = join(storeFolder(dataDir, store), NAME_FILE)
  if (SAFE_NAME.test(store) || (await NODE_FILES.stat(path)) !== undefined) return
  await writeFileAtomically(NODE_FILES, path, Date.now(), (write) => write(encodeUtf8(store)))
}

/** Marks a store's existing folder as provisional, or removes the mark. @throws {HearsayError} `ERR_FILE` */
export async function markStoreFolder(dataDir: string, store: string, isProvisional: boolean): Promise<void> {
  const path = join(storeFolder(dataDir, store), PROVISIONAL_FILE)
  await (isProvisional ? writeFile(path, '') : rm(path, { force: true })).catch((error: unknown) => {
    throw fileError(error, path)
  })
}

/** Returns whether a store has a folder that is not marked as provisional. @throws {HearsayError} `ERR_FILE` */
export async function hasLastingFolder(dataDir: string, store: string): Promise<boolean> {
  const folder = storeFolder(dataDir, store)
  try {
    return (await NODE_FILES.stat(folder)) !== undefined && !(await readdir(folder)).includes(PROVISIONAL_FILE)
  } catch (error) {
    throw fileError(error, folder)
  }
}

/** Removes the folder of a closed store. */
export function removeStoreFolder(dataDir: string, store: string): Promise<void> {
  return rm(storeFolder(dataDir, store), { recursive: true, force: true })
}

/** Returns the names of the stores in a data directory. @throws {HearsayError} `ERR_FILE` */
export async function listStoreFolders(dataDir: string): Promise<string[]> {
  const names: string[] = []
  try {
    for (const entry of await readdir(dataDir, { withFileTypes: true })) {
      if (entry.isFile()) continue
      const folder = join(dataDir, entry.name)
      const has = async (file: string): Promise<boolean> => (await NODE_FILES.stat(join(folder, file))) !== undefined
      if (SAFE_NAME.test(entry.name) && (await has(DATABASE_FILE))) names.push(entry.name)
      else if (HASHED_NAME.test(entry.name) && (await has(NAME_FILE))) names.push(await readName(dataDir, folder))
    }
  } catch (error) {
    throw fileError(error, dataDir)
  }
  return names
}

async function readName(dataDir: string, folder: string): Promise<string> {
  const path = join(folder, NAME_FILE)
  const name = await readFile(path, 'utf8')
  if (storeFolder(dataDir, name) === folder) return name
  throw new HearsayError('ERR_CORRUPT', `${path} is damaged: write the store's name into it, without a line break`)
}
