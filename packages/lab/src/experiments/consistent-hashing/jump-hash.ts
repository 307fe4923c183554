/** The multiplier of the paper's 64-bit generator, 2862933555777941757, in two words. */
const HIGH = 0x27bb2ee6
const LOW = 0x87b0b0fd

/**
 * Returns the bucket of a 64-bit key, from 0 to `buckets - 1` (Lamping and Veach, 2014). The key is two unsigned words,
 * because BigInt arithmetic would make the comparison of speeds unfair.
 */
export function jumpHash(keyHigh: number, keyLow: number, buckets: number): number {
  let [high, low, bucket] = [keyHigh, keyLow, 0]
  for (let next = 0; next < buckets; next = Math.floor((bucket + 1) * (0x80000000 / ((high >>> 1) + 1)))) {
    bucket = next
    const carry = Math.floor(((low >>> 16) * LOW + Math.floor(((low & 0xffff) * LOW + 1) / 0x10000)) / 0x10000)
    high = (Math.imul(high, LOW) + Math.imul(low, HIGH) + carry) >>> 0
    low = (Math.imul(low, LOW) + 1) >>> 0
  }
  return bucket
}
