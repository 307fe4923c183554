/** Words of 32 bits as bytes, the lowest first. */
export function wordsToBytes(words: ArrayLike<number>): Uint8Array {
  const bytes = new Uint8Array(4 * words.length)
  const view = new DataView(bytes.buffer)
  for (let i = 0; i < words.length; i++) view.setInt32(4 * i, words[i] as number, true)
  return bytes
}

/** Bytes as signed words of 32 bits, the lowest byte first. */
export function bytesToWords(bytes: Uint8Array): Int32Array {
  const words = new Int32Array(bytes.length / 4)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  for (let i = 0; i < words.length; i++) words[i] = view.getInt32(4 * i, true)
  return words
}

/** Whether two byte strings of the same length are equal. */
export function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
