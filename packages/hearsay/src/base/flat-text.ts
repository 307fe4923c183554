/** Arguments of one call; engines take some ten thousand at least. */
const PIECE = 4096

/**
 * Text of UTF-16 code units, in one piece. What grows by `+=` stays a tree of its pieces as long as it only serves as a
 * key of a map, and takes ten times the memory.
 */
export function flatText(units: ArrayLike<number>): string {
  if (units.length <= PIECE) return String.fromCharCode.apply(null, units as number[])
  const pieces: string[] = []
  for (let i = 0; i < units.length; i += PIECE) {
    const piece = Array.from({ length: Math.min(PIECE, units.length - i) }, (_, j) => units[i + j] as number)
    pieces.push(String.fromCharCode.apply(null, piece))
  }
  return pieces.join('')
}
