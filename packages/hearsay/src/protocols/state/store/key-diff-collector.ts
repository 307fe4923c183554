import type { KeyDifference } from './comparison.ts'
import { peekLastWrite } from './record.ts'

/** Maximum number of keys listed in a difference, which takes a few megabytes. Further keys are only counted. */
export const MAX_LISTED_KEYS = 10_000

/** Collects the keys on which two replicas differ, from the records that only one of them has. */
export class KeyDiffCollector {
  readonly #byKey = new Map<string, KeyDifference>()

  get all(): readonly KeyDifference[] {
    return [...this.#byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  add(side: 'local' | 'remote', record: Uint8Array): void {
    const { key, ...write } = peekLastWrite(record) ?? {}
    if (key === undefined) return // the record is corrupt, which is reported elsewhere
    const known = this.#byKey.get(key)
    if (known === undefined && this.#byKey.size >= MAX_LISTED_KEYS) return
    this.#byKey.set(key, { key, local: undefined, remote: undefined, ...known, [side]: write })
  }
}
