import { utf8Length } from 'hearsay-common'
import { MAX_INDEX } from './buckets.ts'
import { TOKENS } from './mass.ts'
import type { AggregationMessage, Bucket, QuantityShare, Share } from './messages.ts'

/** Received epoch numbers must be below this limit, so that `epoch + 1` is always a safe integer. */
const MAX_EPOCH = 0x10000000000000
/** The largest weight that a message may carry. A valid weight never exceeds the cluster size. */
const MAX_WEIGHT = 0x100000000

/** The maximum length of a quantity's name, in bytes. */
export const MAX_NAME_BYTES = 128

/** Validates every number in a message, because a single NaN would spread to the whole cluster. */
export function isValidMessage({ epoch, ageMs, id, share }: AggregationMessage, maxQuantities: number): boolean {
  const isNumbered = isBelow(epoch, MAX_EPOCH) && epoch > 0 && Number.isSafeInteger(id)
  return (
    isNumbered && Number.isFinite(ageMs) && ageMs >= 0 && (share === undefined || isValidShare(share, maxQuantities))
  )
}

function isValidShare({ weight, tokens, quantities }: Share, maxQuantities: number): boolean {
  return (
    isWeight(weight) &&
    tokens.length === TOKENS &&
    tokens.every((token) => isBelow(token.rank, 0x100000001) && isWeight(token.weight)) &&
    quantities.length <= maxQuantities &&
    quantities.every(isValidQuantity)
  )
}

function isValidQuantity({ name, sum, min, max, buckets }: QuantityShare): boolean {
  const isRange = min <= max || (min === Number.POSITIVE_INFINITY && max === Number.NEGATIVE_INFINITY)
  const isSized = utf8Length(name) <= MAX_NAME_BYTES && buckets.length <= 2 * MAX_INDEX + 1
  return isSized && isRange && Number.isFinite(sum) && buckets.every(isValidBucket)
}

function isValidBucket({ index, weight }: Bucket): boolean {
  return isBelow(Math.abs(index), MAX_INDEX + 1) && isWeight(weight)
}

function isWeight(weight: number): boolean {
  return weight >= 0 && weight <= MAX_WEIGHT
}

function isBelow(number: number, bound: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < bound
}
