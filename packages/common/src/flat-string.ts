/**
 * The number of characters converted per function call. JavaScript engines limit how many arguments a call can have.
 */
const CHUNK_SIZE = 4096

/** Creates a string from UTF-16 code units. Building the same string with `+=` would take ten times the memory. */
export function flatString(units: ArrayLike<number>): string {
  if (units.length <= CHUNK_SIZE) return String.fromCharCode.apply(null, units as number[])
  const chunks: string[] = []
  for (let i = 0; i < units.length; i += CHUNK_SIZE) {
    const chunk = Array.from({ length: Math.min(CHUNK_SIZE, units.length - i) }, (_, j) => units[i + j] as number)
    chunks.push(String.fromCharCode.apply(null, chunk))
  }
  return chunks.join('')
}

/**
 * Copies a string, so that a substring does not keep its source in memory. For example, V8 retains a whole request
 * header for as long as any substring of the header is in use.
 */
export function copyString(text: string): string {
  return ` ${text}`.slice(1)
}
