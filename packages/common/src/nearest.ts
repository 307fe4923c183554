/**
 * Returns the known name that `name` most likely misspells or abbreviates, or `undefined` if no name is similar. A
 * misspelling changes less than 40% of the characters, or only their order. Case is ignored. The first name wins a tie.
 */
export function nearest(name: string, known: readonly string[]): string | undefined {
  const typed = name.toLowerCase()
  const sorted = (text: string): string => text.split('').sort().join('')
  let best: string | undefined
  let bestDistance = Infinity
  for (const candidate of known) {
    if (typed.length > 2 * candidate.length) continue // a peer can send a very long name
    const other = candidate.toLowerCase()
    const distance = Math.min(editDistance(typed, other), sorted(typed) === sorted(other) ? 1 : Infinity)
    if (distance < Math.min(bestDistance, 0.4 * Math.max(typed.length, other.length))) {
      best = candidate
      bestDistance = distance
    }
  }
  return best ?? known.find((candidate) => typed.length > 2 && candidate.toLowerCase().startsWith(typed))
}

/** Returns `; did you mean "NAME"?` for the {@link nearest} known name, or `otherwise` if no name is similar. */
export function didYouMean(name: string, known: readonly string[], otherwise = ''): string {
  const guess = nearest(name, known)
  return guess === undefined ? otherwise : `; did you mean "${guess}"?`
}

/** Computes the Levenshtein distance one row at a time. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      next.push(Math.min(replaced, (row[j] as number) + 1, (next[j - 1] as number) + 1))
    }
    row = next
  }
  return row[b.length] as number
}
