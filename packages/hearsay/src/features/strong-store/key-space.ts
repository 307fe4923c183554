import type { StrongEntry, StrongRange } from './api.ts'

/** The estimated memory overhead per entry, change or lease, excluding keys and values. */
export const OVERHEAD_BYTES = 200

/** Returns the approximate memory that a key and its value take. */
export function sizeOf(key: string, value: Uint8Array | undefined): number {
  return OVERHEAD_BYTES + key.length + (value?.length ?? 0)
}

/** Holds entries in memory, sorted by the UTF-8 bytes of their keys. */
export class KeySpace {
  bytes = 0
  readonly #entries: StrongEntry[]

  constructor(entries: StrongEntry[]) {
    this.#entries = entries.sort((a, b) => compareKeys(a.key, b.key))
    for (const { key, value } of entries) this.bytes += sizeOf(key, value)
  }

  get(key: string): StrongEntry | undefined {
    const entry = this.#entries[this.#lowerBound(key)]
    return entry?.key === key ? entry : undefined
  }

  select(range: StrongRange, after?: string, limit: number = Number.POSITIVE_INFINITY): StrongEntry[] {
    const [first, end] = this.#bounds(range)
    const start = after === undefined ? first : this.#lowerBound(`${after}\0`)
    return this.#entries.slice(start, Math.min(end, start + limit))
  }

  /** Removes the entries in a range, puts `replacement` in their place, and returns the removed entries. */
  replace(range: StrongRange, ...replacement: [] | [StrongEntry]): StrongEntry[] {
    const [start, end] = this.#bounds(range)
    const removed = this.#entries.splice(start, end - start, ...replacement)
    for (const { key, value } of removed) this.bytes -= sizeOf(key, value)
    for (const { key, value } of replacement) this.bytes += sizeOf(key, value)
    return removed
  }

  #bounds(range: StrongRange): [start: number, end: number] {
    const start = this.#lowerBound('key' in range ? range.key : range.prefix)
    if ('key' in range) return [start, this.#entries[start]?.key === range.key ? start + 1 : start]
    let end = start
    while (this.#entries[end]?.key.startsWith(range.prefix) === true) end++
    return [start, end]
  }

  #lowerBound(key: string): number {
    let low = 0
    for (let high = this.#entries.length; low < high; ) {
      const middle = (low + high) >>> 1
      if (compareKeys((this.#entries[middle] as StrongEntry).key, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** Compares keys by code point, which matches UTF-8 byte order. The `<` operator would misplace surrogate pairs. */
function compareKeys(a: string, b: string): number {
  let at = 0
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1)
}
