import { deriveSeed } from '../../../../hearsay/src/base/rng.ts'
import { CodedSet, ItemSet } from '../../../../hearsay/src/protocols/state/index.ts'
import { CodedSymbols } from '../../../../hearsay/src/protocols/state/reconcile/rateless/coded-symbols.ts'
import { DifferenceDecoder } from '../../../../hearsay/src/protocols/state/reconcile/rateless/difference-decoder.ts'
import { RandomItems } from './random-items.ts'

/** So fine are large differences measured: to a two-thousandth. */
const STEPS = 2000

/**
 * Coded symbols for each item that two sets differ in, taken one after the other until all items are known. What the
 * sets share falls out of every coded symbol, so only the difference is made.
 */
export function codedOverhead(difference: number, seed: number): number {
  const set = new ItemSet()
  const coded = new CodedSet(set, keyOf(seed), { rememberedChanges: 1 })
  for (const item of new RandomItems(deriveSeed(seed, 1)).take(difference)) set.add(item)
  const decoder = new DifferenceDecoder(coded.hasher, new CodedSymbols(coded.hasher.width))
  const step = Math.max(1, Math.floor(difference / STEPS))
  while (!decoder.isDone) takeMore(decoder, coded, step)
  return decoder.symbols.length / difference
}

function takeMore(decoder: DifferenceDecoder, coded: CodedSet, count: number): void {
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
