import { randomInt } from '../../../base/rng.ts'

/** Called with a changed key and the store's version after the change. */
export type OnKeyChange = (key: string, version: number) => void

interface Watcher {
  readonly prefix: string
  readonly onChange: OnKeyChange
}

/** The size of one process's range of versions. The higher bits hold a random per-process prefix. */
const MAX_CHANGES = 0x100000000

/**
 * Numbers the changes to a replica and notifies watchers. Only the latest change of each key is kept, so a watcher that
 * resumes gets one notification per changed key.
 */
export class ChangeFeed {
  readonly #watchers = new Set<Watcher>()
  /** The version of each key's latest change, oldest first. */
  readonly #changes = new Map<string, number>()
  readonly #first: number
  #version: number

  /** @param random - Picks the version prefix, so that versions from another process are recognized. */
  constructor(random: () => number) {
    this.#first = randomInt(random, 0x100000) * MAX_CHANGES
    this.#version = this.#first
  }

  /** The version of the latest change. */
  get version(): number {
    return this.#version
  }

  onChange(key: string): void {
    const version = ++this.#version
    this.#changes.delete(key) // moves the key to the end
    this.#changes.set(key, version)
    for (const watcher of this.#watchers) if (key.startsWith(watcher.prefix)) watcher.onChange(key, version)
  }

  /** Removes a key whose record has been purged. */
  forget(key: string): void {
    this.#changes.delete(key)
  }

  /**
   * @param since - Changes after this version are replayed synchronously. If it came from another process, all are
   *   replayed.
   * @returns A function that stops watching.
   */
  watch(prefix: string, onChange: OnKeyChange, since: number = this.#version): () => void {
    const isOurs = since >= this.#first && since <= this.#version
    for (const [key, version] of [...this.#changes]) {
      if ((version > since || !isOurs) && key.startsWith(prefix)) onChange(key, version)
    }
    const watcher = { prefix, onChange }
    this.#watchers.add(watcher)
    return () => void this.#watchers.delete(watcher)
  }
}
