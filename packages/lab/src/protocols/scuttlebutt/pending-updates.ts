import { utf8Length } from 'hearsay-common'

/** A FIFO queue of rate-limited updates that keeps only the latest value of each key. */
export class PendingUpdates {
  readonly #byKey = new Map<string, Uint8Array>()
  readonly #isKnown: (key: string) => boolean
  #newKeys = 0
  #bytes = 0

  /** @param isKnown - Returns whether a key has been written before. Once true for a key, it must stay true. */
  constructor(isKnown: (key: string) => boolean) {
    this.#isKnown = isKnown
  }

  get size(): number {
    return this.#byKey.size
  }

  /** The number of queued updates that will create a new key. */
  get newKeys(): number {
    return this.#newKeys
  }

  /** The total size of the queued keys and values in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  has(key: string): boolean {
    return this.#byKey.has(key)
  }

  /** Queues an update. A key that is already queued keeps its position. */
  put(key: string, value: Uint8Array): void {
    const before = this.#byKey.get(key)
    this.#bytes += value.length - (before === undefined ? -utf8Length(key) : before.length)
    if (before === undefined && !this.#isKnown(key)) this.#newKeys++
    this.#byKey.set(key, value)
  }

  /** Removes and returns the oldest update. */
  shift(): { readonly key: string; readonly value: Uint8Array } | undefined {
    const [first] = this.#byKey
    if (first === undefined) return undefined
    const [key, value] = first
    this.#byKey.delete(key)
    this.#bytes -= utf8Length(key) + value.length
    if (!this.#isKnown(key)) this.#newKeys--
    return { key, value }
  }
}
