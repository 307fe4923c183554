import { hashText } from 'hearsay-common'
import type { Invalidation } from './protocol/messages.ts'

const BUCKETS = 1024

/** Remembers when keys and tags were last invalidated, in constant space. A hash collision only makes a time later. */
export class InvalidationTimes {
  readonly #buckets = new Float64Array(BUCKETS)
  #everythingAt: number

  constructor(openedAt: number) {
    this.#everythingAt = openedAt
  }

  record(items: readonly Pick<Invalidation, 'scope' | 'target'>[], now: number): void {
    for (const { scope, target } of items) {
      if (scope === 'key' || scope === 'tag') this.#buckets[hashText(target) & (BUCKETS - 1)] = now
      else this.#everythingAt = now
    }
  }

  /** Returns a time after which no invalidation of an entry has been applied. */
  latest(key: string, tags: readonly string[]): number {
    const times = [key, ...tags].map((text) => this.#buckets[hashText(text) & (BUCKETS - 1)] as number)
    return Math.max(this.#everythingAt, ...times)
  }
}
