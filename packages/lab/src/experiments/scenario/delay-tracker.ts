import type { SimNode } from 'hearsay/unstable'

/**
 * Statistics on how long messages or other items took to reach the nodes. Each arrival of an item at a node is one
 * sample.
 */
export interface Delays {
  /** The number of arrivals, summed over all items and nodes. */
  readonly count: number
  /**
   * The number of deliveries that are still missing. An item counts once for each running node that has not received
   * it.
   */
  readonly missed: number
  /** The median delay, rounded to a tenth of a millisecond, or `null` if `count` is 0. */
  readonly medianMs: number | null
  readonly p99Ms: number | null
  readonly maxMs: number | null
}

interface PendingItem {
  readonly at: number
  /** One flag per node index: 1 if the node has not learned of the item yet. */
  readonly isWaiting: Uint8Array
  waiting: number
}

const STEPS_PER_MS = 10

/** Measures how long nodes take to learn of items, such as messages or failures. */
export class DelayTracker<K> {
  readonly #pending = new Map<K, PendingItem>()
  /**
   * A histogram that maps each delay to its number of samples. Unlike a list of samples, it stays small in a long run.
   */
  readonly #histogram = new Map<number, number>()
  #count = 0

  /**
   * Starts tracking the item `key`. `isWaiting` holds a 1 for each node that should receive the item. The tracker
   * modifies this array.
   */
  expect(key: K, at: number, isWaiting: Uint8Array): void {
    const waiting = isWaiting.reduce((sum, flag) => sum + flag, 0)
    if (waiting > 0) this.#pending.set(key, { at, isWaiting, waiting })
  }

  /** Records that a node has learned of an item. Does nothing if the tracker was not waiting for that node. */
  arrive(key: K, node: number, at: number): void {
    const item = this.#pending.get(key)
    if (item === undefined || !this.#remove(key, item, node)) return
    const steps = Math.round((at - item.at) * STEPS_PER_MS)
    this.#histogram.set(steps, (this.#histogram.get(steps) ?? 0) + 1)
    this.#count++
  }

  /** Stops waiting for an item. */
  cancel(key: K): void {
    this.#pending.delete(key)
  }

  /** Stops waiting for a node whose process has ended. */
  forget(node: number): void {
    for (const [key, item] of this.#pending) this.#remove(key, item, node)
  }

  /**
   * @param obsolete - Items that do not count as missed. For example, a member's failure is obsolete once the member
   *   has restarted.
   */
  summary(obsolete: ReadonlySet<K> = new Set()): Delays {
    const sorted = [...this.#histogram].sort(([a], [b]) => a - b)
    const quantile = (fraction: number): number | null => {
      let left = Math.ceil(fraction * this.#count)
      const found = sorted.find(([, count]) => (left -= count) <= 0)
      return found === undefined ? null : found[0] / STEPS_PER_MS
    }
    const missed = [...this.#pending].reduce((sum, [key, { waiting }]) => sum + (obsolete.has(key) ? 0 : waiting), 0)
    return { count: this.#count, missed, medianMs: quantile(0.5), p99Ms: quantile(0.99), maxMs: quantile(1) }
  }

  #remove(key: K, item: PendingItem, node: number): boolean {
    if (item.isWaiting[node] !== 1) return false
    item.isWaiting[node] = 0
    if (--item.waiting === 0) this.#pending.delete(key)
    return true
  }
}

/** Returns one flag per node: 1 if its process is running, and 0 otherwise. The flag of `except` is always 0. */
export function runningExcept(nodes: readonly SimNode[], except: number): Uint8Array {
  return Uint8Array.from(nodes, ({ index, state }) => (index !== except && state !== 'crashed' ? 1 : 0))
}
