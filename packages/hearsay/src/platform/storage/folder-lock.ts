/**
 * An exclusive lock on a folder. The holder listens on a Unix socket in the folder, so the lock works between
 * containers, and the kernel ends it with its process. See README.md.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, realpathSync } from 'node:fs'
import { chmod, open, readdir, rm, symlink } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { HearsayError, shellQuote } from 'hearsay-common'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { createFolder, errorCode, sleep } from 'hearsay-common/node'
import type { Lock } from '../../host/host.ts'

const SOCKET_NAME = /^lock-[\da-f]{16}$/
/** The longest path of a folder whose sockets fit into `sockaddr_un` on every system. */
const MAX_FOLDER_BYTES = 80
const MAX_BACKOFF_MS = 20
const IS_WINDOWS = process.platform === 'win32'

/**
 * Locks a folder, and creates it if necessary. Resolves with undefined if another caller has the lock, or is about to.
 * @throws {HearsayError} `ERR_NO_SUCH_FILE` if the parent folder does not exist; `ERR_DISK_FULL`; `ERR_FILE`.
 * @example
 * const lock = await tryLock('lock')
 * await lock?.close()
 */
export async function tryLock(folder: string): Promise<Lock | undefined> {
  try {
    for (; !(await isLocked(folder)); await sleep(randomInt(MAX_BACKOFF_MS))) {
      await createFolder(resolve(folder)) // it flushes the disk, which a caller that polls a held lock must not do
      const lock = await (IS_WINDOWS ? listen(pipeOf(folder)) : contend(folder))
      if (lock !== undefined) return lock
    }
    return undefined
  } catch (cause) {
    const { code, syscall } = cause as NodeJS.ErrnoException
    if (code !== 'EACCES' || syscall !== 'connect') throw fileError(cause, folder)
    const advice = `once that user's process has ended, run "rm ${shellQuote(folder)}/lock-*"`
    throw new HearsayError('ERR_FILE', `${folder} was locked by another user, such as root: ${advice}`, { cause })
  }
}

/** Returns whether a folder is locked. Changes nothing, and needs no response from the holder. */
export async function isLocked(folder: string): Promise<boolean> {
  if (!existsSync(folder)) return false
  return IS_WINDOWS ? isListening(pipeOf(folder)) : hasListener(folder, await listSockets(folder))
}

/**
 * Listens on a socket with a new name, and only then looks for others. Of two contenders, at least one therefore sees
 * the other, and withdraws.
 */
async function contend(folder: string): Promise<Lock | undefined> {
  const own = `lock-${randomBytes(8).toString('hex')}`
  const path = resolve(folder, own)
  const socket = await withShortPath(folder, (short) => listen(join(short, own)))
  // The path that the socket was bound to may no longer lead to the folder, so Node.js cannot remove the file.
  const close = (): Promise<void> => remove(path).then(() => socket?.close())
  let lock: Lock | undefined
  try {
    const others = (await listSockets(folder)).filter((name) => name !== own)
    // An earlier holder may have removed the new socket as stale, in the instant before it began to listen.
    if ((await hasListener(folder, others)) || !existsSync(path)) return undefined
    await chmod(path, PRIVATE_FILE_MODE)
    await Promise.all(others.map((name) => remove(join(folder, name))))
    return (lock = { close })
  } finally {
    if (lock === undefined) await close()
  }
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
  return (await readdir(folder)).filter((name) => SOCKET_NAME.test(name))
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
