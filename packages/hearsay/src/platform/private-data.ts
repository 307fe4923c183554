/** Keeps the other accounts of a machine out of a node's cluster and out of its data directory. */
import { randomBytes, randomUUID } from 'node:crypto'
import { chmodSync, existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { link, rm, writeFile } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { HearsayError, shellQuote } from 'hearsay-common'
import { fileError, isDiskFailure, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { createFolder, errorCode, flushFolder, NODE_FILES } from 'hearsay-common/node'
import type { Logger } from '../node/api.ts'
import type { Plugin } from '../node/plugin.ts'
import { readJson } from '../plugin-api/json-file.ts'
import { parseKey } from '../transport/keyring.ts'
import { tryLog } from './lifecycle/problems.ts'
import { CHECK_MS, privateFolder } from './local-peers.ts'
import { startCommitThread } from './storage/commit-thread.ts'
import { loadLmdb } from './storage/lmdb-file.ts'

/**
 * The file with a generated key. A data directory is often inside a project, which a development server may serve. With
 * their defaults, Express 4 hides only files whose own name starts with a dot, and Vite hides `*.pem`.
 */
export const KEY_FILE = '.key.pem'
const DATA_FOLDERS = ['maps', 'stores', 'crdts', 'strong-store']
const STICKY_BIT = 0o1000

/**
 * Creates a data directory if it is missing. Returns its real path, so that a symbolic link cannot be redirected later.
 * @throws {HearsayError} `ERR_FILE` if another account could write to it; `ERR_MISSING_DEPENDENCY`; `ERR_NO_SUCH_FILE`.
 */
export async function prepareDataDir(path: string, logger: Logger | undefined): Promise<string> {
  await loadLmdb('the option dataDir')
  try {
    const isNew = await createFolder(path)
    const folder = realpathSync(path)
    // An application that expected its existing data would otherwise start empty without a word.
    if (isNew && !tryLog(logger, 'info', { path: folder }, 'created the data directory'))
      process.stderr.write(`hearsay: created the data directory ${folder}\n`)
    assertPrivate(folder)
    if (DATA_FOLDERS.some((name) => existsSync(join(folder, name)))) startCommitThread()
    const keyFiles = [KEY_FILE, ...readdirSync(folder).filter((name) => /^\.keyring-[\da-f]{8}$/.test(name))]
    // Check the entries too. Another user may have created one before the directory's permissions were corrected.
    for (const name of [...keyFiles, 'processes', 'votes', ...DATA_FOLDERS]) assertPrivate(join(folder, name))
    // The flag refuses a symbolic link. A failing disk is reported when the node registers.
    if (readdirSync(folder).length === 0)
      await writeFile(join(folder, '.gitignore'), '*\n', { flag: 'wx', mode: PRIVATE_FILE_MODE }).catch(() => {})
    // Make the key and the data private again if a recursive chmod, as in some deploy scripts, has opened them to other
    // users. The data may contain sessions.
    for (const name of [...keyFiles, ...DATA_FOLDERS]) {
      const stats = statSync(join(folder, name), { throwIfNoEntry: false })
      if (stats === undefined || (stats.mode & 0o077) === 0) continue
      chmodSync(join(folder, name), keyFiles.includes(name) ? PRIVATE_FILE_MODE : 0o700)
      const advice =
        name === KEY_FILE
          ? `if they may have, stop all processes that use it, and run "rm ${shellQuote(join(folder, name))}"`
          : 'if they may have, stop all members, and restart them with a new key'
      const warning = `other users could read the key in ${folder}: ${advice}`
      if (keyFiles.includes(name)) process.emitWarning(warning, { type: 'HearsayWarning', code: 'ERR_BAD_KEY' })
    }
    return folder
  } catch (error) {
    throw fileError(error, path)
  }
}

/**
 * Returns a function to call before each use of a path. A user who can write to a parent of the data directory can put
 * another directory in its place, which must then pass the check that the original has passed. Refusing such parents
 * instead would refuse shared project folders and Kubernetes volumes.
 * @param folder - The result of {@link prepareDataDir}.
 */
export function dataDirGuard(folder: string): (path: string) => void {
  const original = statSync(folder, { bigint: true })
  return (path) => {
    if (!`${path}${sep}`.startsWith(folder + sep)) return
    const stats = statSync(folder, { bigint: true, throwIfNoEntry: false })
    if (stats !== undefined && (stats.dev !== original.dev || stats.ino !== original.ino)) assertPrivate(folder)
  }
}

function assertPrivate(path: string): void {
  const user = process.geteuid?.()
  const stats = statSync(path, { throwIfNoEntry: false })
  if (user === undefined || stats === undefined || (stats.uid === user && (stats.mode & 0o022) === 0)) return
  if ((stats.mode & STICKY_BIT) !== 0)
    throw new HearsayError('ERR_FILE', `${path} is a shared folder: set dataDir to a new subdirectory`)
  // An owner other than root is probably the application's own account, which a chown would lock out.
  const otherOwner =
    stats.uid === 0
      ? `if you trust its contents, and the application does not run as root, run "chown -R ${user} ${shellQuote(path)}"`
      : `run this process as that user, for example with "sudo -u '#${stats.uid}'"; change the owner only if the application has moved to another user`
  const [problem, advice] =
    stats.uid === user
      ? ['other users can write to it', `if you trust its contents, run "chmod -R go-w ${shellQuote(path)}"`]
      : [`it belongs to user ${stats.uid}, and this process runs as user ${user}`, otherOwner]
  const volumes =
    'for a Docker or Kubernetes volume, set dataDir to a new subdirectory of the volume, and with fsGroup, set fsGroupChangePolicy to OnRootMismatch'
  throw new HearsayError('ERR_FILE', `${path} cannot hold this node's data, because ${problem}: ${advice}; ${volumes}`)
}

/**
 * Returns a generated key for a node that has no key configured, and the plugins that keep that key up to date.
 * Processes that share a data directory get the same key, and so do workers without a data directory.
 */
export async function privateKey(
  dataDir: string | undefined,
  isWorker: boolean,
): Promise<{ readonly key: string; readonly plugins: Plugin[] }> {
  const own = randomBytes(32).toString('base64')
  const onError = (error: unknown): string => {
    if (isDiskFailure(error)) return own
    throw fileError(error, `${dataDir}/${KEY_FILE}`)
  }
  if (dataDir !== undefined) return { key: await shareKey(dataDir, own).catch(onError), plugins: [] }
  const key = isWorker ? await shareWithWorkers(own) : own
  return { key, plugins: isWorker ? [workerKey(key)] : [] }
}

/** Stores a key in a folder, unless the folder has one. Returns the folder's key. */
async function shareKey(folder: string, key: string): Promise<string> {
  const path = join(folder, KEY_FILE)
  if (!existsSync(path)) {
    const tempPath = `${path}-${randomUUID()}`
    await writeFile(tempPath, JSON.stringify(key), { mode: PRIVATE_FILE_MODE, flush: true })
      .then(() => link(tempPath, path)) // a rename would overwrite the key of a process that was faster
      .catch((error: unknown) => errorCode(error) === 'EEXIST' || Promise.reject(error))
      .finally(() => rm(tempPath, { force: true }))
    await flushFolder(folder)
  }
  return readKeyFile(folder)
}

/** Returns the generated key in a folder. @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`. */
export function readKeyFile(folder: string): string {
  const path = join(folder, KEY_FILE)
  const stored = readJson(NODE_FILES, path, undefined)
  if (typeof stored === 'string' && /^[\w+/]{43}=$/.test(stored)) return stored
  throw new HearsayError(
    'ERR_BAD_KEY',
    `${path} is damaged: stop all processes that use it, and run "rm ${shellQuote(path)}"`,
  )
}

/**
 * Returns the key that the workers share, or `key` if sharing fails. A failure is not reported here, because
 * `WorkerSeedSource` uses the same folder and reports it.
 */
async function shareWithWorkers(key: string): Promise<string> {
  try {
    return await shareKey(privateFolder(), key)
  } catch {
    return key
  }
}

/**
 * Returns a plugin that keeps all workers on the same key if the system deletes the temporary key file. The plugin
 * writes the file again. If another worker has written a new key first, the plugin switches to that key.
 */
function workerKey(initial: string): Plugin {
  return {
    name: 'worker-key',
    setup(context) {
      const { host, keyring } = context
      const check = async (known: string): Promise<void> => {
        const key = await shareWithWorkers(known)
        if (key !== known) keyring?.replace([parseKey(key)])
        host.schedule(CHECK_MS, () => void check(key))
      }
      context.hook('start', () => check(initial))
      return {}
    },
  }
}
