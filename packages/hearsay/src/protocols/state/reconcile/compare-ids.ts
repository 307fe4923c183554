import { toHex } from '../../../base/hex.ts'
import { eachId } from './items/item-set.ts'

/** Gathers what two sides differ in, piece by piece. */
export class Differences {
  readonly have: Uint8Array[] = []
  readonly need: Uint8Array[] = []
  /** Pieces may overlap: what a full frame has no room for is asked again as one range, with parts that were done. */
  readonly #found = new Set<string>()

  /** Compares all ids that both sides have of the same piece, each one behind the other. */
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
