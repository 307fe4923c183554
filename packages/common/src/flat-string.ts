/** The maximum number of arguments per call. Engines accept at least about ten thousand. */
const CHUNK_SIZE = 4096

/**
 * Creates a flat string from UTF-16 code units. A string built with `+=` remains a rope while it is only used as a map
 * key, and takes ten times the memory.
 */
export function flatString(units: ArrayLike<number>): string {
  if (units.length <= CHUNK_SIZE) return String.fromCharCode.apply(null, units as number[])
  const chunks: string[] = []
  for (let i = 0; i < units.length; i += CHUNK_SIZE) {
    const chunk = Array.from({ length: Math.min(CHUNK_SIZE, units.length - i) }, (_, j) => units[i + j] as number)
    chunks.push(String.fromCharCode.apply(null, chunk))
  }
  return chunks.join('')
}
