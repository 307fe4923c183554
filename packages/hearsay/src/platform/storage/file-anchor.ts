import { type BigIntStats, closeSync, fstatSync, openSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

/**
 * Where an open file is now.
 *
 * - `reachable`: at its path, or in a folder that has been renamed, and whose old name is unused.
 * - `replaced`: its path leads to other data, or to none. The file still exists, and may be moved back.
 * - `removed`: it has no name, and ends with this process.
 */
export type Whereabouts = 'reachable' | 'replaced' | 'removed'

/** Detects that an open file has been removed or replaced. Writes to such a file succeed, but a restart loses them. */
export class FileAnchor {
  readonly #path: string
  readonly #fd: number
  readonly #id: string
  /** The folders above the file, each with its identity, from the root down. */
  readonly #folders: (readonly [path: string, id: string | undefined])[] = []

  constructor(path: string) {
    this.#path = realpathSync(path)
    for (let child = this.#path; dirname(child) !== child; child = dirname(child))
      this.#folders.unshift([dirname(child), idAt(dirname(child))])
    this.#fd = openSync(this.#path, 'r')
    this.#id = idOf(fstatSync(this.#fd, { bigint: true }))
  }

  /** It is synchronous, so that a commit does not wait for libuv's thread pool. */
  locate(): Whereabouts {
    if (idAt(this.#path) === this.#id) return 'reachable'
    if (fstatSync(this.#fd).nlink === 0) return 'removed'
    const [changed] = this.#folders.find(([path, id]) => idAt(path) !== id) ?? []
    return changed !== undefined && idAt(changed) === undefined ? 'reachable' : 'replaced'
  }

  close(): void {
    closeSync(this.#fd)
  }
}

function idOf({ dev, ino }: BigIntStats): string {
  return `${dev}:${ino}`
}

/** Returns undefined if the path is missing, or if this process may not look at it. */
function idAt(path: string): string | undefined {
  try {
    return idOf(statSync(path, { bigint: true }))
  } catch {
    return undefined
  }
}
