import { existsSync, statSync } from 'node:fs'
import { access, constants, readFile, rm } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'
import { HearsayError } from 'hearsay'
import { fileError, isDiskFailure, writeFileAtomically } from 'hearsay-common/io'
import { createFolder, NODE_FILES, WRITE_GUARDS } from 'hearsay-common/node'
import { checkFolder, tryLock } from 'hearsay/unstable/admin'
import { catalog } from 'hearsay/plugins'
import { AGENT_FILES, type AgentContact } from './data-dir-files.ts'
import { assertFormat, versionOf } from './services/journal.ts'
import { listStoreFolders, storeFolder } from './store-folders.ts'

/** The format version of the data directory. Increase it when the format of any file in the directory changes. */
const FORMAT = 1

/** The snapshot's file name. It cannot collide with a store, because store directories never start with a dot. */
export const SNAPSHOT_FILE = '.snapshot'

/** An agent's lock on its data directory. */
export interface DataDirLock {
  /** Takes the lock, unless it is held already. */
  acquire(): Promise<unknown>
  /** Tells commands how to reach the agent. On a failing disk it does nothing, and they use the default address. */
  register(contact: AgentContact): Promise<void>
  close(): Promise<void>
}

/**
 * Creates the data directory if it is missing, and locks it. If any part of the directory is unusable, the call fails
 * without changing any data. If only the disk has failed, it succeeds without the lock, which the agent acquires later.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BUSY`, `ERR_CORRUPT`, `ERR_DISK_FULL`, `ERR_FILE`,
 *   `ERR_FOREIGN_CLUSTER` or `ERR_UNSUPPORTED`.
 */
export async function openDataDir(path: string, datacenter = 'dc1'): Promise<DataDirLock> {
  try {
    const lock = await lockDataDir(path, datacenter)
    const file = join(resolve(path), AGENT_FILES.contact)
    const register = (contact: AgentContact): Promise<void> =>
      writeFileAtomically(NODE_FILES, file, Date.now(), (write) => write(Buffer.from(JSON.stringify(contact)))).catch(
        () => {},
      )
    return { acquire: async () => {}, register, close: () => lock.close() }
  } catch (error) {
    // A read-only directory that no agent has used is a mistake in the configuration.
    const isFull = (error as HearsayError).code === 'ERR_DISK_FULL'
    if (!isDiskFailure(error) || !existsSync(isFull ? path : join(path, '.meta.json'))) throw error
    return deferLock(resolve(path), datacenter, error)
  }
}

/** Makes each write in the directory take the lock first. Without the lock, the write fails with `diskError`. */
async function deferLock(path: string, datacenter: string, diskError: unknown): Promise<DataDirLock> {
  const journal = join(path, '.services')
  const version = await versionOf(journal)
  const retry = async (previous?: HearsayError): ReturnType<typeof lockDataDir> => {
    if (previous?.code === 'ERR_BUSY') throw previous
    const lock = await lockDataDir(path, datacenter, true)
    if ((await versionOf(journal)) === version) return lock
    await lock.close()
    const advice = 'restart this agent, and give each agent its own dataDir'
    throw new HearsayError('ERR_BUSY', `another agent has changed the data directory ${path}: ${advice}`)
  }
  let locking: ReturnType<typeof retry> | undefined
  const acquire = (): Promise<unknown> => (locking = locking?.catch(retry) ?? retry())
  const isPartOfLocking = (file: string): boolean => /^\.(?:lock|meta\.json)/.test(relative(path, file))
  WRITE_GUARDS.set(path, (file) =>
    isPartOfLocking(file) ? undefined : acquire().catch(() => Promise.reject(diskError)),
  )
  return {
    acquire,
    register: async () => {},
    async close() {
      await (await locking?.catch(() => undefined))?.close()
      WRITE_GUARDS.delete(path)
    },
  }
}

/** @param isRunning - Whether the agent has started, and may have opened its stores. */
async function lockDataDir(path: string, datacenter: string, isRunning = false): Promise<{ close(): Promise<void> }> {
  catalog({ datacenter }) // validates the name before it is recorded
  const file = join(path, '.meta.json')
  let lock: { close(): Promise<void> } | undefined
  try {
    await createFolder(resolve(path))
    const recorded = await readDatacenter(file, path)
    const stores = (await listStoreFolders(path)).map((name) => storeFolder(path, name))
    const strong = join(path, '.strong-store')
    const folders = isRunning ? [] : [...stores, join(path, '.external-nodes'), strong].filter(existsSync)
    const hasMoved = recorded !== undefined && recorded !== datacenter
    if (hasMoved && folders.length > 0) {
      const problem = `holds the stores of the datacenter "${recorded}", but this agent is in "${datacenter}"`
      const advice = `correct datacenter, or empty the directory; to merge the stores into "${datacenter}", remove ${file}`
      throw new HearsayError('ERR_FOREIGN_CLUSTER', `${path} ${problem}: ${advice}`)
    }
    await access(path, constants.R_OK | constants.W_OK | constants.X_OK)
    lock = await tryLock(join(path, AGENT_FILES.lock))
    if (lock === undefined) throw new HearsayError('ERR_BUSY', `${path} is locked`)
    await rm(join(path, AGENT_FILES.contact), { force: true }) // another agent may have those ports by now
    for (const folder of folders)
      await checkFolder(folder, folder === strong ? 'strong' : 'replicated').catch((error: HearsayError) => {
        if (error.code !== 'ERR_CORRUPT' || !stores.includes(folder)) throw error // the agent runs without such a store
      })
    if (hasMoved && !isRunning) await rm(join(path, SNAPSHOT_FILE), { force: true }) // it lists the former members
    const metadata = Buffer.from(`${JSON.stringify({ format: FORMAT, datacenter })}\n`)
    if (recorded !== datacenter) await writeFileAtomically(NODE_FILES, file, Date.now(), (write) => write(metadata))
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
  ERR_DISK_FULL: 'is on a full disk: free up space',
}

/** A power failure or a copy to a full disk can leave a file empty. */
function isEmpty(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false })?.size === 0
}

/** Checks the metadata file, and returns its datacenter if the file exists. */
async function readDatacenter(file: string, path: string): Promise<string | undefined> {
  if (!existsSync(file) || isEmpty(file)) return undefined
  const saved = await readFile(file, 'utf8').then((text) => {
    try {
      const { format, datacenter: name } = JSON.parse(text) as { format?: unknown; datacenter?: unknown }
      return { format, name }
    } catch {
      throw new HearsayError('ERR_CORRUPT', `${file} is damaged: remove it`)
    }
  })
  assertFormat(saved.format, `the data directory ${path}`, FORMAT)
  return String(saved.name)
}
