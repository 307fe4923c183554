import { randomInt } from 'hearsay-common'

/** Called with a changed key and the store's version after the change. */
export type OnKeyChange = (key: string, version: number) => void

interface Watcher {
  readonly prefix: string
  readonly onChange: OnKeyChange
}

/** How many version numbers one process can use. Each process picks a random range of this size. */
const MAX_CHANGES = 0x1000000000
/** The number of recent changes that are remembered, so that a watcher can resume. */
const LOG_SIZE = 16_384

/**
 * Assigns a number to each change in a replica, and notifies watchers. It also remembers which keys changed most
 * recently.
 */
export class ChangeFeed {
  readonly #watchers = new Set<Watcher>()
  /** The keys of the latest changes, as a ring buffer. */
  readonly #log: string[] = []
  readonly #first: number
  #count = 0

  /**
   * @param random - Used to pick a random range of version numbers for this process. A version outside that range comes
   *   from another process.
   */
  constructor(random: () => number) {
    this.#first = (1 + randomInt(random, 0x1fff0)) * MAX_CHANGES
  }

  /** The version of the latest change. */
  get version(): number {
    return this.#first + this.#count
  }

  onChange(key: string): void {
    this.#log[this.#count++ % LOG_SIZE] = key
    if (this.#watchers.size === 0) return
    for (const watcher of this.#watchers) if (key.startsWith(watcher.prefix)) watcher.onChange(key, this.version)
  }

  /**
   * Returns the keys that have changed after `version`, oldest first. Each key maps to the version of its latest
   * change. Returns undefined if `version` is too old or came from another process.
   */
  changedSince(prefix: string, version: number): Map<string, number> | undefined {
    const start = version - this.#first
    if (!Number.isInteger(start) || start < Math.max(0, this.#count - LOG_SIZE) || start > this.#count) return undefined
    const changes = new Map<string, number>()
    for (let i = start; i < this.#count; i++) {
      const key = this.#log[i % LOG_SIZE] as string
      changes.delete(key) // moves the key to the end
      if (key.startsWith(prefix)) changes.set(key, this.#first + i + 1)
    }
    return changes
  }

  /** Calls `onChange` for each change to a key under `prefix`. Returns a function that stops watching. */
  watch(prefix: string, onChange: OnKeyChange): () => void {
    const watcher = { prefix, onChange }
    this.#watchers.add(watcher)
    return () => void this.#watchers.delete(watcher)
  }
}
