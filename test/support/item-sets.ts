import { Rng, toHex } from 'hearsay-common'
import { ItemSet } from '../../packages/extras/src/reconcile/items/item-set.ts'
import type { Item } from '../../packages/extras/src/reconcile/items/item.ts'
import type { Difference, Initiator, Responder } from '../../packages/extras/src/reconcile/protocol.ts'
import { CodedSet } from '../../packages/extras/src/reconcile/rateless/coded-set.ts'
import { Reconciler } from '../../packages/extras/src/reconcile/reconciler.ts'

/** The key that all sides of a reconciliation share. */
export const SHARED_KEY: Uint8Array = new Uint8Array(16).fill(7)

/** Returns deterministic items with hash-like ids. */
export function itemsOf(seed: number, count: number): Item[] {
  const random = new Rng(seed)
  return Array.from({ length: count }, () => ({
    time: 0,
    id: new Uint8Array(Uint32Array.from({ length: 8 }, () => random.next()).buffer),
  }))
}

/** Returns a set of items that supports every reconciliation method. */
export function createCodedSet(
  items: readonly Item[],
  options: ConstructorParameters<typeof CodedSet>[2] = {},
): CodedSet {
  const set = new ItemSet()
  for (const item of items) set.add(item)
  return new CodedSet(set, SHARED_KEY, options)
}

/** Exchanges messages until the initiator knows the full difference. */
export function reconcile(
  initiator: Initiator,
  responder: Responder,
  between: () => void = () => undefined,
): Reconciler {
  const reconciler = new Reconciler(initiator)
  for (let message: Uint8Array | undefined = reconciler.begin(); message !== undefined; between())
    message = reconciler.receive(responder.respond(message))
  return reconciler
}

/** Converts a difference to sorted hexadecimal ids, for comparison. */
export function idsOf({ have, need }: Difference): { have: string[]; need: string[] } {
  return { have: have.map(toHex).sort(), need: need.map(toHex).sort() }
}

/** Like {@link idsOf}, for the items that only one side has. */
export function differenceOf(have: readonly Item[], need: readonly Item[]): { have: string[]; need: string[] } {
  return idsOf({ have: have.map(({ id }) => id), need: need.map(({ id }) => id) })
}
