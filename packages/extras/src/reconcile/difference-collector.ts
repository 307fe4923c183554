import { toHex } from 'hearsay-common'
import { eachId } from './items/item-set.ts'

/** Accumulates the difference between two sets, one range at a time. */
export class DifferenceCollector {
  readonly have: Uint8Array[] = []
  readonly need: Uint8Array[] = []
  /** The ids recorded so far. A range may be compared twice, so duplicates must be skipped. */
  readonly #found = new Set<string>()

  /** Compares the local and remote ids of one range. Each argument holds concatenated ids. */
  compare(ours: Uint8Array, theirs: Uint8Array): void {
    const missing = new Map(eachId(theirs).map((id) => [toHex(id), id]))
    for (const id of eachId(ours)) {
      const hex = toHex(id)
      if (!missing.delete(hex) && this.#isNew(hex)) this.have.push(id)
    }
    for (const [hex, id] of missing) if (this.#isNew(hex)) this.need.push(id.slice())
  }

  #isNew(hex: string): boolean {
    if (this.#found.has(hex)) return false
    this.#found.add(hex)
    return true
  }
}
