import { toHex } from '../../packages/hearsay/src/base/hex.ts'
import { Rng } from '../../packages/hearsay/src/base/rng.ts'
import {
  type Answerer,
  type Asker,
  CodedSet,
  type Difference,
  type Item,
  ItemSet,
  Reconciler,
} from '../../packages/hearsay/src/protocols/state/index.ts'

/** A key that all sides share. */
export const SHARED_KEY: Uint8Array = new Uint8Array(16).fill(7)

/** Items with ids that look like hashes, the same for each seed. */
export function itemsOf(seed: number, count: number): Item[] {
  const random = new Rng(seed)
  return Array.from({ length: count }, () => ({
    time: 0,
    id: new Uint8Array(Uint32Array.from({ length: 8 }, () => random.next()).buffer),
  }))
}

/** A set of items, ready for every method. */
export function codedSetOf(items: readonly Item[], options: ConstructorParameters<typeof CodedSet>[2] = {}): CodedSet {
  const set = new ItemSet()
  for (const item of items) set.add(item)
  return new CodedSet(set, SHARED_KEY, options)
}

/** Carries messages there and back until one side knows all. */
export function reconcile(asker: Asker, answerer: Answerer, between: () => void = () => undefined): Reconciler {
  const reconciler = new Reconciler(asker)
  for (let message: Uint8Array | undefined = reconciler.begin(); message !== undefined; between())
    message = reconciler.receive(answerer.answer(message))
  return reconciler
}

/** A difference in a form that compares. */
export function idsOf({ have, need }: Difference): { have: string[]; need: string[] } {
  return { have: have.map(toHex).sort(), need: need.map(toHex).sort() }
}

/** The same of items that only one side has. */
export function differenceOf(have: readonly Item[], need: readonly Item[]): { have: string[]; need: string[] } {
  return idsOf({ have: have.map(({ id }) => id), need: need.map(({ id }) => id) })
}
