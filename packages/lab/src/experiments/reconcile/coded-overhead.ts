import { deriveSeed } from 'hearsay-common'
import { CodedSet, ItemSet } from 'hearsay-extras/reconcile'
import { CodedSymbols, DifferenceDecoder } from 'hearsay-extras/unstable'
import { RandomItems } from './random-items.ts'

/** Coded symbols are processed in batches to save time. The batch size is `difference / STEPS`. */
const STEPS = 2000

/**
 * Adds coded symbols until the set difference can be decoded. Returns the number of symbols per differing item. Only
 * the differing items are generated, because items in both sets would cancel out.
 */
export function codedOverhead(difference: number, seed: number): number {
  const set = new ItemSet()
  const coded = new CodedSet(set, keyOf(seed), { changeLogSize: 1 })
  for (const item of new RandomItems(deriveSeed(seed, 1)).take(difference)) set.add(item)
  const decoder = new DifferenceDecoder(coded.hasher, new CodedSymbols(coded.hasher.width))
  const step = Math.max(1, Math.floor(difference / STEPS))
  while (!decoder.isDone) feedSymbols(decoder, coded, step)
  return decoder.symbols.length / difference
}

function feedSymbols(decoder: DifferenceDecoder, coded: CodedSet, count: number): void {
  const { symbols } = decoder
  const from = symbols.length
  const more = coded.at(coded.version, from, from + count)
  symbols.extend(from + count)
  for (let i = 0; i < count; i++) symbols.add(from + i, more, i, 1)
  decoder.peel()
}

function keyOf(seed: number): Uint8Array {
  return new RandomItems(deriveSeed(seed, 0)).take(1)[0]?.id.subarray(0, KEY_BYTES) as Uint8Array
}

const KEY_BYTES = 16
