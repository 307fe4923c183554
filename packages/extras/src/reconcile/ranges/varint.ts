/**
 * Encodes an integer in [0, 2^53) as a Negentropy varint: base 128, most significant digit first, with continuation
 * bits.
 */
export function bigEndianVarint(value: number): Uint8Array {
  const bytes = [value % 0x80]
  for (let rest = Math.floor(value / 0x80); rest > 0; rest = Math.floor(rest / 0x80))
    bytes.unshift((rest % 0x80) | 0x80)
  return Uint8Array.from(bytes)
}
