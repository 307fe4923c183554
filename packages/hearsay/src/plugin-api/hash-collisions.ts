/** Collections with up to this many keys are not checked. They are cheap to build even if all keys collide. */
const MIN_KEYS = 64
/** The most comparisons per key, on average. Keys that were not chosen to collide need one. */
const MAX_COMPARISONS = 32
const WORD = 0x1_0000_0000
const bits = new DataView(new ArrayBuffer(8))

/**
 * Returns whether a `Set` or a `Map` of some keys would take quadratic time to build. V8 hashes strings with a secret
 * seed, but numbers without one, and bigints only by their lowest 64 bits, so a peer can put all of them in one bucket
 * (Crosby and Wallach, "Denial of Service via Algorithmic Complexity Attacks", 2003).
 *
 * @param stride - 1 for keys, and 2 for keys that alternate with values.
 */
export function hasCollisions(items: readonly unknown[], stride: number): boolean {
  const keys = items.length / stride
  if (keys <= MIN_KEYS) return false
  const buckets = 1 << (31 - Math.clz32(keys - 1)) // V8 has one for two entries
  let sizes: Uint32Array | undefined
  let comparisons = 0
  for (let i = 0; i < items.length; i += stride) {
    const key = items[i]
    if (typeof key !== 'number' && typeof key !== 'bigint') continue
    const bucket = hashOf(key) & (buckets - 1)
    const size = (sizes ??= new Uint32Array(buckets))[bucket] as number
    sizes[bucket] = size + 1
    comparisons += size
  }
  return comparisons > MAX_COMPARISONS * keys
}

/** Thomas Wang's integer hashes, as V8 applies them. */
function hashOf(key: number | bigint): number {
  if (typeof key === 'number' && (key | 0) === key) {
    let hash = Math.imul(key, 0x7fff) - 1
    hash = Math.imul(hash ^ (hash >>> 12), 5)
    hash = Math.imul(hash ^ (hash >>> 4), 2057)
    return hash ^ (hash >>> 16)
  }
  if (typeof key === 'number') bits.setFloat64(0, key)
  else bits.setBigUint64(0, key < 0n ? -key : key)
  mix(0x3_ffff, -1, 31)
  mix(21, 0, 11)
  mix(65, 0, 22)
  return bits.getUint32(4)
}

/** Sets the 64 bits to `x ^ (x >> shift)`, where `x` is their product with `factor`, plus `addend`. */
function mix(factor: number, addend: number, shift: number): void {
  const product = bits.getUint32(4) * factor + addend
  const low = product >>> 0
  const high = Math.imul(bits.getUint32(0), factor) + Math.floor(product / WORD)
  bits.setUint32(0, high ^ (high >>> shift))
  bits.setUint32(4, low ^ ((low >>> shift) | (high << (32 - shift))))
}
