/**
 * An exclusive lock on a folder. It is the system's lock on a file in the folder, so it works between containers, and
 * the kernel ends it with its process. See README.md.
 */
import { createHash, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, constants, existsSync, open as openFile, realpathSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { createFolder, errorCode, sleep } from 'hearsay-common/node'
import type { Lock } from '../../host/host.ts'
import { loadSystemCalls } from './system-calls.ts'

/** The empty file that is locked. It is never removed, because two processes could then lock different files. */
const LOCK_FILE = 'lock'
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
    throw fileError(cause, folder)
  }
}

/**
 * Returns whether a folder is locked. Changes nothing, and needs no response from the holder. Rejects if in doubt.
 * @example
 * const isInUse = await isLocked('lock')
 */
export async function isLocked(folder: string): Promise<boolean> {
  if (IS_WINDOWS) return existsSync(folder) && isListening(pipeOf(folder))
  const system = await loadSystemCalls()
  const fd = await openDescriptor(join(folder, LOCK_FILE), 'r').catch(unlessMissing)
  if (fd === undefined) return false
  try {
    return !(system.flock(fd, 'shared') && system.flock(fd, 'unlock'))
  } finally {
    closeSync(fd)
  }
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
    if (system.flock(fd, 'exclusive')) lock = { close }
    return lock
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

/** Node.js has no Unix sockets on Windows. A named pipe has one listener, and leaves nothing behind. */
function pipeOf(folder: string): string {
  return `\\\\.\\pipe\\hearsay-${createHash('sha256').update(realpathSync.native(folder)).digest('hex')}`
}
