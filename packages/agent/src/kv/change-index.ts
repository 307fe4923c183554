import { KeyedListeners } from 'hearsay-common'
import type { StrongRange } from 'hearsay/unstable/admin'
import { PrefixMap } from './prefix-map.ts'

const MAX_REMEMBERED_KEYS = 16_384
const MAX_REMEMBERED_PREFIXES = 1024

/**
 * Remembers when each key last changed, even if the key was deleted. Wakes the queries that are waiting for a change.
 */
export class ChangeIndex {
  /** The index of each key's last change, oldest change first. */
  readonly #changes = new Map<string, number>()
  /** The last recorded change under each prefix that was read recently. It saves a scan of all changes. */
  readonly #prefixes = new PrefixMap<{ index: number }>()
  readonly #listeners = new KeyedListeners<string>()
  /** The change index that is assumed for untracked keys. No untracked key has changed since this index. */
  #floor = 0
  #newest = 0

  get newest(): number {
    return this.#newest
  }

  /** The index of every key whose last change is not remembered. */
  get floor(): number {
    return this.#floor
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0
  }

  /**
   * Returns the index of the last change in `range`. If old changes have been forgotten, the result may be higher than
   * the true index.
   */
  indexOf(range: StrongRange): number {
    if ('key' in range) return Math.max(this.#changes.get(range.key) ?? this.#floor, 1)
    const known = this.#prefixes.get(range.prefix)
    if (known !== undefined) return Math.max(known.index, this.#floor)
    let index = this.#floor
    for (const [key, changedAt] of this.#changes)
      if (changedAt > index && key.startsWith(range.prefix)) index = changedAt
    if (this.#prefixes.size === MAX_REMEMBERED_PREFIXES) this.#prefixes.clear()
    this.#prefixes.set(range.prefix, { index })
    return index
  }

  /** Remembers a change, and wakes its listeners. */
  record(key: string, index: number): void {
    const latest = Math.max(index, this.#changes.get(key) ?? this.#floor)
    this.#changes.delete(key)
    this.#changes.set(key, latest)
    for (const prefix of this.#prefixes.matching(key)) prefix.index = Math.max(prefix.index, latest)
    if (this.#changes.size > MAX_REMEMBERED_KEYS) this.#forgetOlderHalf()
    this.wake(key, index)
  }

  /** Wakes the listeners of a key, but does not record the change. */
  wake(key: string, index: number): void {
    this.advance(index)
    if (this.#listeners.size === 0) return
    this.#listeners.notify(rangeId({ key }))
    for (let length = 0; length <= key.length; length++)
      this.#listeners.notify(rangeId({ prefix: key.slice(0, length) }))
  }

  /** Ensures that the newest known index is at least `index`. Does not record a change. */
  advance(index: number): void {
    this.#newest = Math.max(this.#newest, index)
  }

  /** Assumes that every key changed at this index. */
  reset(index: number): void {
    this.#changes.clear()
    this.#prefixes.clear()
    this.#floor = this.#newest = index
    this.wakeAll()
  }

  wakeAll(): void {
    this.#listeners.notifyAll()
  }

  /** Returns a function that removes the listener. */
  subscribe(range: StrongRange, listener: () => void): () => void {
    return this.#listeners.add(rangeId(range), listener)
  }

  /**
   * Forgets the older half of the recorded changes. Forgetting can make blocking queries return too soon, so it is done
   * rarely and in bulk.
   */
  #forgetOlderHalf(): void {
    for (const [key, index] of this.#changes) {
      if (this.#changes.size <= MAX_REMEMBERED_KEYS / 2) return
      this.#changes.delete(key)
      this.#floor = Math.max(this.#floor, index)
    }
  }
}

/** Returns a string that identifies a range, for use as a map key. */
function rangeId(range: StrongRange): string {
  return 'key' in range ? `=${range.key}` : `*${range.prefix}`
}
