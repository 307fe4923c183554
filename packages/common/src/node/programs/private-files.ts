import { openSync, readdirSync, readlinkSync, realpathSync } from 'node:fs'

/**
 * The open files that child processes must not inherit, as a map from file descriptor to path. The map is global,
 * because this module might be loaded twice.
 */
const files = ((globalThis as Record<symbol, Map<number, string>>)[Symbol.for('hearsay.privateFiles')] ??= new Map())
let nullDevice: number | undefined

/**
 * Keeps child processes from inheriting an open file. Use it when native code, such as LMDB, opens a file without
 * `O_CLOEXEC`. Linux only.
 */
export function hideFromPrograms(path: string): void {
  try {
    const real = realpathSync(path)
    for (const fd of readdirSync('/proc/self/fd').map(Number)) if (pathOf(fd) === real) files.set(fd, real)
  } catch {
    // There is no /proc.
  }
}

/**
 * Returns the `stdio` option for a child process. The child gets pipes for stdin, stdout and stderr. It gets
 * `/dev/null` in place of each file that was passed to {@link hideFromPrograms}.
 */
export function programStdio(): ('pipe' | 'ignore' | number)[] {
  for (const [fd, path] of files) if (pathOf(fd) !== path) files.delete(fd)
  return Array.from({ length: Math.max(2, ...files.keys()) + 1 }, (_, fd) => {
    if (fd <= 2) return 'pipe'
    return files.has(fd) ? (nullDevice ??= openSync('/dev/null', 'r')) : 'ignore'
  })
}

function pathOf(fd: number): string | undefined {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`)
  } catch {
    return undefined
  }
}
