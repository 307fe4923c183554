import type { ItemSet } from '../items/item-set.ts'
import { type Bound, ID_BYTES, type Item } from '../items/item.ts'
import { fingerprint } from './fingerprint.ts'
import type { RangeWriter } from './range-writer.ts'

/** Parts that a range is split into (the reference's). */
const PARTS = 16

/** Says what the items [from, to) are: their ids if they are few, else fingerprints of parts. */
export function writeSplit(set: ItemSet, from: number, to: number, bound: Bound, out: RangeWriter): void {
  const count = to - from
  if (count < 2 * PARTS) return out.ids(bound, set.ids(from, to))
  let start = from
  for (let part = 0; part < PARTS; part++) {
    const end = start + Math.floor(count / PARTS) + (part < count % PARTS ? 1 : 0)
    out.fingerprint(end === to ? bound : boundAt(set, end), fingerprint(set, start, end))
    start = end
  }
}

/** The shortest bound between an item and the one before it. */
function boundAt(set: ItemSet, index: number): Bound {
  const [before, item]: [Item, Item] = [set.at(index - 1), set.at(index)]
  if (before.time !== item.time) return { time: item.time, id: new Uint8Array(0) }
  let shared = 0
  while (shared < ID_BYTES - 1 && before.id[shared] === item.id[shared]) shared++
  return { time: item.time, id: item.id.subarray(0, shared + 1) }
}
