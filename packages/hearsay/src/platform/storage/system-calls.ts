/** The two POSIX calls that Node.js lacks: `flock()` and `fcntl()`. They are made through the package `koffi`. */
import { getSystemErrorName } from 'node:util'
import { HearsayError } from 'hearsay-common'

/** The operations of `flock()`. Each lock includes `LOCK_NB`, so that it never waits. Linux, macOS and the BSDs use the same numbers. */
const OPERATIONS = { shared: 5, exclusive: 6, unlock: 8 } as const
const F_GETFD = 1
const F_SETFD = 2
const FD_CLOEXEC = 1
/** A new descriptor gets the lowest free number, so none lies behind this many free ones. */
const MAX_FREE_DESCRIPTORS = 256

/** System calls on file descriptors. */
export interface SystemCalls {
  /** Returns false if another open file has a conflicting lock. Throws the other errors as `node:fs` would. */
  flock(fd: number, operation: keyof typeof OPERATIONS): boolean
  /** Calls `open`, and keeps child processes from inheriting the files that it has opened. */
  withoutInheritance<T>(open: () => T): T
}

let loading: Promise<SystemCalls> | undefined

/**
 * Loads the system calls. Do not call it on Windows.
 * @throws {HearsayError} `ERR_UNSUPPORTED` if `koffi` or its binary is missing.
 */
export function loadSystemCalls(): Promise<SystemCalls> {
  return (loading ??= load().catch((cause: Error) => {
    const problem = `locking a folder needs the package "koffi", which failed to load on ${process.platform} ${process.arch}`
    const advice = 'run "npm install koffi", and include node_modules/@koromix in a standalone build'
    throw new HearsayError('ERR_UNSUPPORTED', `${problem}: ${advice}: ${cause.message}`, { cause })
  }))
}

async function load(): Promise<SystemCalls> {
  // A bundler fails on a binary, so it must not follow this import.
  let name = 'kof'
  name += 'fi'
  const koffi = (await import(/* webpackIgnore: true */ /* @vite-ignore */ name)) as typeof import('koffi')
  const libc = koffi.load(null)
  const flock = libc.func('int flock(int, int)') as (fd: number, operation: number) => number
  const fcntl = libc.func('int fcntl(int, int, ...)') as (fd: number, command: number, ...rest: unknown[]) => number
  const inheritable = (): number[] => {
    const found: number[] = []
    for (let fd = 3, free = 0; free < MAX_FREE_DESCRIPTORS; fd++) {
      const flags = fcntl(fd, F_GETFD)
      free = flags < 0 ? free + 1 : 0
      if (flags === 0) found.push(fd)
    }
    return found
  }
  return {
    flock(fd, operation) {
      if (flock(fd, OPERATIONS[operation]) === 0) return true
      const code = getSystemErrorName(-koffi.errno())
      if (code === 'EAGAIN') return false
      throw Object.assign(new Error(`${code}: the file system cannot lock files, flock`), { code })
    },
    withoutInheritance(open) {
      const before = new Set(inheritable())
      const opened = open()
      for (const fd of inheritable()) if (!before.has(fd)) fcntl(fd, F_SETFD, 'int', FD_CLOEXEC)
      return opened
    },
  }
}
