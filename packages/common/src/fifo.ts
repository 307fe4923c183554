/** An empty queue keeps its buffer for reuse, unless the capacity exceeds this limit. */
const MAX_IDLE_CAPACITY = 16
/** An empty buffer, shared by all queues that have not allocated their own. It is never written to. */
const NO_ITEMS: never[] = []

/**
 * A FIFO queue in a ring buffer. `shift` takes constant time, whereas `Array.prototype.shift` moves every remaining
 * element.
 */
export class Fifo<T> implements Iterable<T> {
  /** The buffer, whose length is 0 or a power of two. */
  #items: (T | undefined)[] = NO_ITEMS
  #first = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  /** The oldest item, or `undefined` if the queue is empty. */
  get first(): T | undefined {
    return this.#length === 0 ? undefined : this.#items[this.#first]
  }

  push(item: T): void {
    if (this.#length === this.#items.length) this.#resize(Math.max(2, 2 * this.#length))
    this.#items[this.#slot(this.#length++)] = item
  }

  /** Removes and returns the oldest item, or `undefined` if the queue is empty. */
  shift(): T | undefined {
    if (this.#length === 0) return undefined
    const capacity = this.#items.length
    const item = this.#items[this.#first]
    this.#items[this.#first] = undefined // allow garbage collection
    this.#first = this.#slot(1)
    this.#length--
    if (capacity > MAX_IDLE_CAPACITY && 8 * this.#length < capacity) this.#resize(capacity / 2)
    return item
  }

  /** Replaces the oldest item, if there is one. */
  replaceFirst(item: T): void {
    if (this.#length > 0) this.#items[this.#first] = item
  }

  clear(): void {
    this.#items = NO_ITEMS
    this.#first = this.#length = 0
  }

  *[Symbol.iterator](): Iterator<T> {
    for (let i = 0; i < this.#length; i++) yield this.#items[this.#slot(i)] as T
  }

  #slot(position: number): number {
    return (this.#first + position) & (this.#items.length - 1)
  }

  #resize(capacity: number): void {
    const items = new Array<T | undefined>(capacity)
    for (let i = 0; i < this.#length; i++) items[i] = this.#items[this.#slot(i)]
    this.#items = items
    this.#first = 0
  }
}
