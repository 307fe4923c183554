/**
 * Returns the 32-bit FNV-1a hash of a string's UTF-16 code units. Suitable for hash tables and placement, but not
 * collision resistant.
 */
export function hashText(text: string): number {
  let hash = 0x811c9dc5 | 0
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash
}
