/** An integer in [0, 2^53) as Negentropy has it: seven bits a byte, the highest first, the eighth bit set on all but the last. */
export function bigEndianVarint(value: number): Uint8Array {
  const bytes = [value % 0x80]
  for (let rest = Math.floor(value / 0x80); rest > 0; rest = Math.floor(rest / 0x80))
    bytes.unshift((rest % 0x80) | 0x80)
  return Uint8Array.from(bytes)
}
