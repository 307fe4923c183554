import { MAX_INDEX } from './buckets.ts'
import { TOKENS } from './mass.ts'
import type { AggregationMessage, Bucket, QuantityShare, Share } from './messages.ts'

/** Later epochs are not believed: there must always be a next one. */
const MAX_EPOCH = 0x10000000000000

/** Bytes of a quantity's name at most; also characters, which are never more. */
export const MAX_NAME_BYTES = 128

/** Whether a message makes sense, as far as one can see: a single NaN would spread to everybody. */
export function isSound({ epoch, ageMs, id, share }: AggregationMessage, maxQuantities: number): boolean {
  const isNumbered = isBelow(epoch, MAX_EPOCH) && epoch > 0 && Number.isSafeInteger(id)
  return isNumbered && isWeight(ageMs) && (share === undefined || isSoundShare(share, maxQuantities))
}

function isSoundShare({ weight, tokens, quantities }: Share, maxQuantities: number): boolean {
  return (
    isWeight(weight) &&
    tokens.length === TOKENS &&
    tokens.every((token) => isBelow(token.rank, 0x100000001) && isWeight(token.weight)) &&
    quantities.length <= maxQuantities &&
    quantities.every(isSoundQuantity)
  )
}

function isSoundQuantity({ name, sum, least, greatest, buckets }: QuantityShare): boolean {
  const isRange = least <= greatest || (least === Number.POSITIVE_INFINITY && greatest === Number.NEGATIVE_INFINITY)
  const isSized = name.length <= MAX_NAME_BYTES && buckets.length <= 2 * MAX_INDEX + 1
  return isSized && isRange && Number.isFinite(sum) && buckets.every(isSoundBucket)
}

function isSoundBucket({ index, weight }: Bucket): boolean {
  return isBelow(Math.abs(index), MAX_INDEX + 1) && isWeight(weight)
}

function isWeight(weight: number): boolean {
  return Number.isFinite(weight) && weight >= 0
}

function isBelow(number: number, bound: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < bound
}
