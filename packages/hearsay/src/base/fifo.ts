/** First in, first out. Taking one costs the same however many wait; an array's `shift` moves all others. */
export class Fifo<T> implements Iterable<T> {
  #items: (T | undefined)[] = []
  #first = 0

  get length(): number {
    return this.#items.length - this.#first
  }

  push(item: T): void {
    this.#items.push(item)
  }

  /** The oldest item, or undefined if there is none. */
  shift(): T | undefined {
    if (this.length === 0) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined // it is let go
    if (2 * this.#first >= this.#items.length) {
      this.#items.splice(0, this.#first) // half is gone, so each is moved once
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
