/** How many UTF-16 code units of a key form its head, at seven bits each. */
const HEAD_UNITS = 7
const MAX_DIGIT = 127

/**
 * A sorted list of distinct keys. A search compares numbers that stand for the first characters after the keys' common
 * prefix, and reads a key only if those are equal. That saves a cache miss per step. See "poor man's normalized keys"
 * in Graefe and Larson, "B-tree indexes and CPU caches", ICDE 2001.
 */
export class SortedKeys {
  readonly #keys: string[]
  /** Computed by the first search that needs them. Keys that arrive in ascending order need none. */
  #heads: number[] | undefined
  /** While there are heads, all keys start with this. */
  #prefix = ''
  /** The last search, which a write usually repeats. */
  #sought: string | undefined
  #found = -1

  /** @param keys - They must be sorted. The list takes the array over. */
  constructor(keys: string[] = []) {
    this.#keys = keys
  }

  get keys(): readonly string[] {
    return this.#keys
  }

  /** Returns the index of the last key that is less than or equal to `key`, or -1 if there is none. */
  floor(key: string): number {
    if (key !== this.#sought) this.#found = this.#search(key)
    this.#sought = key
    return this.#found
  }

  /** @param index - The key's place in the order. */
  insert(index: number, key: string): void {
    const isInner = index > 0 && index < this.#keys.length
    this.#sought = undefined
    insertAt(this.#keys, index, key)
    if (this.#heads !== undefined && (isInner || key.startsWith(this.#prefix)))
      insertAt(this.#heads, index, headOf(key, this.#prefix.length))
    else this.#heads = undefined
  }

  remove(index: number): void {
    this.#sought = undefined
    this.#keys.splice(index, 1)
    this.#heads?.splice(index, 1)
  }

  #search(key: string): number {
    const keys = this.#keys
    if (keys.length === 0) return -1
    if (this.#heads === undefined && key >= (keys[keys.length - 1] as string)) return keys.length - 1
    const heads = (this.#heads ??= this.#computeHeads())
    if (!key.startsWith(this.#prefix)) return key < this.#prefix ? -1 : keys.length - 1
    const head = headOf(key, this.#prefix.length)
    let low = 0
    let high = keys.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = heads[middle] as number
      if (head < other || (head === other && key < (keys[middle] as string))) high = middle
      else low = middle + 1
    }
    return low - 1
  }

  #computeHeads(): number[] {
    const first = this.#keys[0] ?? ''
    const length = commonPrefixLength(first, this.#keys.at(-1) ?? '')
    this.#prefix = first.slice(0, length)
    return this.#keys.map((key) => headOf(key, length))
  }
}

/** Returns the number of UTF-16 code units with which both texts start. */
export function commonPrefixLength(a: string, b: string): number {
  let length = 0
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++
  return length
}

/** Inserts an item. At the end, it avoids `splice`, which allocates an array to return. */
export function insertAt<T>(items: T[], index: number, item: T): void {
  if (index === items.length) items.push(item)
  else items.splice(index, 0, item)
}

/** Returns a number that never decreases as the key from `start` on grows. It ends at the first character beyond ASCII. */
export function headOf(key: string, start: number): number {
  let head = 0
  let end = key.length
  for (let at = start; at < start + HEAD_UNITS; at++) {
    const digit = at < end ? Math.min(MAX_DIGIT, key.charCodeAt(at)) : 0
    if (digit === MAX_DIGIT) end = 0
    head = head * (MAX_DIGIT + 1) + digit
  }
  return head
}
