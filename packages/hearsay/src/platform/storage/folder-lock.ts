/**
 * An exclusive lock on a folder. It is the system's lock on a file in the folder, so it works between containers, and
 * the kernel ends it with its process. See README.md.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, constants, existsSync, open as openFile, realpathSync } from 'node:fs'
import { open, readdir, rm, symlink } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { HearsayError, shellQuote } from 'hearsay-common'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { createFolder, errorCode, sleep } from 'hearsay-common/node'
import type { Lock } from '../../host/host.ts'
import { loadSystemCalls } from './system-calls.ts'

/** The empty file that is locked. It is never removed, because two processes could then lock different files. */
const LOCK_FILE = 'lock'
/** A process of version 0.6 holds a folder by listening on such a Unix socket. */
const SOCKET_NAME = /^lock-[\da-f]{16}$/
/** The longest path of a folder whose sockets fit into `sockaddr_un` on every system. */
const MAX_FOLDER_BYTES = 80
/** How often to try while other processes are only asking whether the lock is held. One of them may be paused. */
const ATTEMPTS = { max: 100, maxBackoffMs: 10 } as const
const IS_WINDOWS = process.platform === 'win32'

/** Returns a bare descriptor, because the garbage collector would close a `FileHandle`. */
const openDescriptor = promisify(openFile)

/**
 * Locks a folder, and creates it if necessary. Resolves with undefined if another caller has the lock.
 * @throws {HearsayError} `ERR_NO_SUCH_FILE` if the parent folder does not exist; `ERR_DISK_FULL`; `ERR_FILE`;
 *   `ERR_UNSUPPORTED`.
 * @example
 * const lock = await tryLock('lock')
 * await lock?.close()
 */
export async function tryLock(folder: string): Promise<Lock | undefined> {
  try {
    for (let attempt = 0; attempt < ATTEMPTS.max && !(await isLocked(folder)); attempt++) {
      await createFolder(resolve(folder)) // it flushes the disk, which a caller that polls a held lock must not do
      const lock = await (IS_WINDOWS ? listen(pipeOf(folder)) : lockFile(folder))
      if (lock !== undefined) return lock
      await sleep(randomInt(ATTEMPTS.maxBackoffMs))
    }
    return undefined
  } catch (cause) {
    const { code, syscall } = cause as NodeJS.ErrnoException
    if (code !== 'EACCES' || syscall !== 'connect') throw fileError(cause, folder)
    const advice = `once that user's process has ended, run "rm ${shellQuote(folder)}/lock-*"`
    throw new HearsayError('ERR_FILE', `${folder} was locked by another user, such as root: ${advice}`, { cause })
  }
}

/** Returns whether a folder is locked. Changes nothing, and needs no response from the holder. Rejects if in doubt. */
export async function isLocked(folder: string): Promise<boolean> {
  if (IS_WINDOWS) return existsSync(folder) && isListening(pipeOf(folder))
  const system = await loadSystemCalls()
  const fd = await openDescriptor(join(folder, LOCK_FILE), 'r').catch(unlessMissing)
  try {
    if (fd !== undefined && !(system.flock(fd, 'shared') && system.flock(fd, 'unlock'))) return true
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
  return hasListener(folder, await listSockets(folder))
}

async function lockFile(folder: string): Promise<Lock | undefined> {
  const system = await loadSystemCalls()
  const flags = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW
  const fd = await openDescriptor(join(folder, LOCK_FILE), flags, PRIVATE_FILE_MODE)
  let isOpen = true
  const close = async (): Promise<void> => {
    if (!isOpen) return
    isOpen = false
    try {
      system.flock(fd, 'unlock') // a child process shares the lock between its fork and its exec
    } finally {
      closeSync(fd)
    }
  }
  let lock: Lock | undefined
  try {
    if (!system.flock(fd, 'exclusive')) return undefined
    const sockets = await listSockets(folder)
    if (await hasListener(folder, sockets)) return undefined
    await Promise.all(sockets.map((name) => remove(join(folder, name))))
    return (lock = { close })
  } finally {
    if (lock === undefined) await close()
  }
}

function unlessMissing(error: unknown): undefined {
  if (errorCode(error) === 'ENOENT') return undefined
  throw error
}

/** Resolves with undefined if the address is in use. */
async function listen(path: string): Promise<Lock | undefined> {
  const server = createServer((socket) => socket.destroy()).unref()
  try {
    await once(server.listen({ path, exclusive: true }), 'listening') // or node:cluster's primary would own the socket
  } catch (error) {
    if (errorCode(error) === 'EADDRINUSE') return undefined
    throw error
  }
  server.on('error', () => {}) // the kernel has already answered a connection that cannot be accepted
  return { close: () => new Promise((done) => server.close(() => done())) }
}

async function listSockets(folder: string): Promise<string[]> {
  return ((await readdir(folder).catch(unlessMissing)) ?? []).filter((name) => SOCKET_NAME.test(name))
}

async function hasListener(folder: string, names: readonly string[]): Promise<boolean> {
  for (const name of names) if (await withShortPath(folder, (short) => isListening(join(short, name)))) return true
  return false
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path)
  try {
    await once(socket, 'connect')
    return true
  } catch (error) {
    const code = errorCode(error) ?? ''
    if (code === 'EAGAIN') return true // the holder is paused, and its backlog is full
    if (['ECONNREFUSED', 'ECONNRESET', 'ENOENT', 'ENOTSOCK'].includes(code)) return false
    throw error
  } finally {
    socket.destroy()
  }
}

/** Calls `use` with a path of the folder that is short enough for a socket's address. */
async function withShortPath<T>(folder: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = resolve(folder)
  if (Buffer.byteLength(path) <= MAX_FOLDER_BYTES) return use(path)
  if (existsSync('/proc/self/fd')) {
    const handle = await open(path)
    return use(`/proc/self/fd/${handle.fd}`).finally(() => handle.close())
  }
  const link = `/tmp/hearsay-${randomBytes(8).toString('hex')}`
  await symlink(path, link)
  return use(link).finally(() => remove(link))
}

/** A socket that cannot be removed is harmless, because it refuses connections. */
function remove(path: string): Promise<void> {
  return rm(path).catch(() => {})
}

/** Node.js has no Unix sockets on Windows. A named pipe has one listener, and leaves nothing behind. */
function pipeOf(folder: string): string {
  return `\\\\.\\pipe\\hearsay-${createHash('sha256').update(realpathSync.native(folder)).digest('hex')}`
}
