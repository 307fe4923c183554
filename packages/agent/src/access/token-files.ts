import { createHash, randomBytes } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { lstat, mkdir, open, readdir, readlink, rm, stat, writeFile } from 'node:fs/promises'
import { homedir, hostname } from 'node:os'
import { dirname, join, resolve } from 'node:path'

/** The file in which a running agent keeps its generated token. */
export interface TokenFile {
  readonly directory: string
  /** The file name. It is not secret: the agent sends it to clients. */
  readonly name: string
}

/** The `RuntimeDirectory` of the systemd unit. */
const SERVICE_DIRECTORY = '/run/hearsay'
/**
 * Matches a token file's name. The name has three parts: a hash, the process id and a random suffix. The hash covers
 * the host and the PID namespace.
 */
const FILE_NAME = /^([0-9a-f]{8})-(\d{1,10})-[0-9a-f]{16}\.token$/
/**
 * This process's user id. Undefined on Windows, where the user profile's access control list protects the token files.
 */
const USER = process.geteuid?.()

/**
 * Writes a token to a new file that only this user can read. Also removes the token files that crashed agents left
 * behind.
 *
 * @param configured - The directory to use. Default: `~/.hearsay`, or `/tmp/hearsay-UID` as a fallback.
 * @throws {Error} If no directory is usable. The message gives the reason for each directory.
 */
export async function writeTokenFile(token: string, configured: string | undefined): Promise<TokenFile> {
  const scope = await processScope()
  const name = `${scope}-${process.pid}-${randomBytes(8).toString('hex')}.token`
  const problems: unknown[] = []
  for (const directory of configured === undefined ? userDirectories() : [resolve(configured)]) {
    try {
      await createPrivateDirectory(directory)
      await removeStaleFiles(directory, scope)
      await writeFile(join(directory, name), `${token}\n`, { flag: 'wx', mode: 0o600 })
      return { directory, name }
    } catch (error) {
      await removeTokenFile({ directory, name }) // a full disk leaves an empty file
      problems.push(error)
    }
  }
  throw new Error(problems.map((problem) => (problem as Error).message).join('; '), { cause: problems.at(-1) })
}

/** Returns the first usable token directory. Only this user can write to it. */
export async function findTokenDirectory(configured: string | undefined): Promise<string | undefined> {
  for (const directory of configured === undefined ? userDirectories() : [resolve(configured)])
    if ((await createPrivateDirectory(directory).catch(() => false)) !== false) return directory
  return undefined
}

/** Removes a token file, if it still exists. */
export async function removeTokenFile({ directory, name }: TokenFile): Promise<void> {
  await rm(join(directory, name), { force: true }).catch(() => {}) // a token is useless once its agent has stopped
}

/** Removes token files left behind by agents that were killed. */
export async function removeStaleTokenFiles(configured: string | undefined): Promise<void> {
  const scope = await processScope()
  for (const directory of configured === undefined ? userDirectories() : [resolve(configured)])
    await removeStaleFiles(directory, scope).catch(() => {}) // the directory need not exist
}

/**
 * Reads a token file. `name` is untrusted, because it comes from a server. A file is ignored if another user could have
 * planted it.
 *
 * @param configured - A directory to search before the default ones.
 * @returns Undefined if this user has no such file.
 */
export async function readTokenFile(name: string, configured: string | undefined): Promise<string | undefined> {
  if (!FILE_NAME.test(name)) return undefined
  const first = configured === undefined ? [] : [resolve(configured)]
  for (const directory of [...first, ...userDirectories(), SERVICE_DIRECTORY]) {
    const token = await readTrustedFile(directory, name).catch(() => undefined)
    if (token !== undefined) return token
  }
  return undefined
}

/**
 * Returns the directories that can hold token files: one under the user's home directory, and a fallback in case the
 * first is not writable. The fallback does not depend on `TMPDIR`, because `TMPDIR` differs between sessions.
 */
function userDirectories(): string[] {
  const shared = USER === undefined ? [] : [`/tmp/hearsay-${USER}`]
  try {
    return [join(homedir(), '.hearsay'), ...shared]
  } catch {
    return shared // the user has neither HOME nor an entry in the user database
  }
}

async function createPrivateDirectory(directory: string): Promise<void> {
  await mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
  })
  if (USER !== undefined && !isControlledBy(USER, await lstat(directory)))
    throw new Error(`${directory} is not a directory that only this user can write to`)
}

async function readTrustedFile(directory: string, name: string): Promise<string | undefined> {
  const owner = USER === undefined ? undefined : await trustedOwner(directory)
  if (USER !== undefined && owner === undefined) return undefined
  const file = await open(join(directory, name), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    const stats = await file.stat()
    const isPrivate = owner === undefined || (stats.uid === owner && (stats.mode & 0o077) === 0)
    return stats.isFile() && isPrivate ? (await file.readFile('utf8')).trim() : undefined
  } finally {
    await file.close()
  }
}

/** Returns the user id of a directory's owner, or undefined if the directory is not safe for token files. */
async function trustedOwner(directory: string): Promise<number | undefined> {
  const stats = await lstat(directory)
  if (!isControlledBy(stats.uid, stats)) return undefined
  return stats.uid === USER || isControlledBy(0, await stat(dirname(directory))) ? stats.uid : undefined
}

function isControlledBy(user: number, stats: Stats): boolean {
  return stats.isDirectory() && stats.uid === user && (stats.mode & 0o022) === 0
}

/**
 * Returns an id for this host and PID namespace. If several hosts share the directory, the id shows which token files
 * are local.
 */
async function processScope(): Promise<string> {
  const namespace = await readlink('/proc/self/ns/pid').catch(() => '')
  return createHash('sha256').update(`${hostname()} ${namespace}`).digest('hex').slice(0, 8)
}

async function removeStaleFiles(directory: string, scope: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const [, fileScope, pid] = FILE_NAME.exec(name) ?? []
    if (fileScope === scope && !isRunning(Number(pid))) await removeTokenFile({ directory, name })
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}
