import { below } from '../../../base/rng.ts'

/** Told of a key that has changed, and how far the store is by that. */
export type OnKeyChange = (key: string, version: number) => void

interface Watcher {
  readonly prefix: string
  readonly onChange: OnKeyChange
}

/** So many changes a process can number; above them, what number it began with. */
const MAX_CHANGES = 0x100000000

/**
 * Numbers the changes of this node's copy, and tells those who watch. Of each key only the last change is remembered, so
 * whoever was away is told once of each key that has changed since.
 */
export class Watchers {
  readonly #watchers = new Set<Watcher>()
  /** By key the number of its last change, the oldest first. */
  readonly #changes = new Map<string, number>()
  readonly #first: number
  #version: number

  /** @param random numbers of another process are not taken for ours */
  constructor(random: () => number) {
    this.#first = below(random, 0x100000) * MAX_CHANGES
    this.#version = this.#first
  }

  /** The number of the last change. */
  get version(): number {
    return this.#version
  }

  onChange(key: string): void {
    const version = ++this.#version
    this.#changes.delete(key) // so that it goes to the end
    this.#changes.set(key, version)
    for (const watcher of this.#watchers) if (key.startsWith(watcher.prefix)) watcher.onChange(key, version)
  }

  /** Nothing is known of a key any more. */
  forget(key: string): void {
    this.#changes.delete(key)
  }

  /**
   * @param since tells of what has changed after this version, before it returns; of everything if another process gave it
   * @returns a function that ends it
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
