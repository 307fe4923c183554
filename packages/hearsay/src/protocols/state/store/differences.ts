import type { KeyDifference } from './comparison.ts'
import { lastWriteIn } from './record.ts'

/** Keys that are named of a difference, which takes some megabytes; the others are only counted. Our choice. */
export const MAX_NAMED = 10_000

/** Collects in which keys two copies differ, from the records that only one of them has. */
export class Differences {
  readonly #byKey = new Map<string, KeyDifference>()

  get all(): readonly KeyDifference[] {
    return [...this.#byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  add(side: 'here' | 'there', record: Uint8Array): void {
    const { key, ...write } = lastWriteIn(record) ?? {}
    if (key === undefined) return // it is damaged, which others tell
    const known = this.#byKey.get(key)
    if (known === undefined && this.#byKey.size >= MAX_NAMED) return
    this.#byKey.set(key, { key, here: undefined, there: undefined, ...known, [side]: write })
  }
}
