import type { Change } from './record-table.ts'
import type { EncodedRecord } from './record.ts'

/** The changes of one batch, with one per key. It needs no hash table while the keys ascend, as they do in a page. */
export class ChangeList {
  /** In the order of each key's first change. */
  readonly changes: Change[] = []
  /** Each key's index in `changes`. */
  #indexes: Map<string, number> | undefined

  /** Returns the change of a key, if it has one. */
  get(key: string): Change | undefined {
    const index = this.#indexOf(key)
    return index === undefined ? undefined : this.changes[index]
  }

  /** Adds a change, or combines it with the key's earlier one. */
  set(key: string, before: EncodedRecord | undefined, after: EncodedRecord | undefined): void {
    const { changes } = this
    const index = this.#indexOf(key)
    if (index !== undefined) changes[index] = { key, before: changes[index]?.before, after }
    else {
      this.#indexes?.set(key, changes.length)
      changes.push({ key, before, after })
    }
  }

  #indexOf(key: string): number | undefined {
    if (this.#indexes === undefined && key > (this.changes.at(-1)?.key ?? '')) return undefined
    this.#indexes ??= new Map(this.changes.map((change, index) => [change.key, index]))
    return this.#indexes.get(key)
  }
}
