/**
 * A FIFO queue. `shift` takes amortized constant time, whereas `Array.prototype.shift` moves every remaining element.
 */
export class Fifo<T> implements Iterable<T> {
  #items: (T | undefined)[] = []
  #first = 0

  get length(): number {
    return this.#items.length - this.#first
  }

  push(item: T): void {
    this.#items.push(item)
  }

  /** Removes and returns the oldest item, or `undefined` if the queue is empty. */
  shift(): T | undefined {
    if (this.length === 0) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined // allow garbage collection
    if (2 * this.#first >= this.#items.length) {
      this.#items.splice(0, this.#first) // compacting at half keeps the amortized cost constant
      this.#first = 0
    }
    return item
  }

  clear(): void {
    this.#items = []
    this.#first = 0
  }

  *[Symbol.iterator](): Iterator<T> {
    for (let i = this.#first; i < this.#items.length; i++) yield this.#items[i] as T
  }
}
