import { HearsayError, invalidOption } from 'hearsay-common'
import type { ReplicaContext } from './crdt.ts'

/** For each replica's state, the total amount that the application has added to it. */
const ADDED = new WeakMap<object, number>()

/** Returns `amount`. @throws {HearsayError} `ERR_BAD_OPTION` unless it is an integer from 1 to 2^53 - 1. */
export function validateAmount(owner: string, amount: number): number {
  if (Number.isSafeInteger(amount) && amount > 0) return amount
  throw invalidOption(`${owner}.amount`, amount, 'an integer from 1 to 2^53 - 1')
}

/**
 * Runs `update`, which must add `amount`. First checks that this replica's total additions will not exceed 2^53 - 1.
 * Each replica has its own limit, so a faulty member cannot block the others.
 * @param held - The amount that the replica still holds. Units that it has given away do not count toward the limit.
 * @throws {HearsayError} `ERR_TOO_LARGE` if this replica's additions would exceed 2^53 - 1.
 */
export function addWithinLimit(
  { state }: ReplicaContext<object>,
  amount: number,
  update: () => void,
  held: number = Number.POSITIVE_INFINITY,
): void {
  const added = Math.min(ADDED.get(state) ?? 0, held) + amount
  if (!Number.isSafeInteger(added))
    throw new HearsayError(
      'ERR_TOO_LARGE',
      `cannot add ${amount}: this replica's total would exceed the largest safe integer`,
    )
  update()
  ADDED.set(state, added)
}

/**
 * Returns the writer id under which to add `amount`. This is normally `context.writer`. If that writer's count would
 * overflow, a fallback id is returned.
 */
export function writerWithRoom(
  context: ReplicaContext<object>,
  amount: number,
  countOf: (id: string) => number,
): string {
  let id = context.writer
  for (let next = context.replica; !Number.isSafeInteger(countOf(id) + amount); next += '+') id = next
  return id
}

/** Returns the sum of safe integers. Only the final sum is rounded, so the order of `counts` does not matter. */
export function sumOf(counts: readonly number[]): number {
  let sum = 0
  for (const count of counts) {
    sum += count
    if (!Number.isSafeInteger(sum)) return Number(counts.reduce((exact, other) => exact + BigInt(other), 0n))
  }
  return sum
}
