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
 * Escapes untrusted text for display in a terminal. Control characters, bidirectional overrides and invalid UTF-8 bytes
 * (see utf8.ts) become `\u` escapes, so a member name cannot move the cursor or impersonate another name.
 */
export function escapeForTerminal(text: string): string {
  return text.replaceAll(UNSAFE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

const UNSAFE = /[\p{Cc}\p{Cs}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu

/** Formats a count with a noun that has a regular plural, such as "1 key" or "2 keys". */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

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

/** Formats a duration using its two largest units: "3 d 4 h", "4 h 5 min", "5 min 6 s", "0 s". */
export function formatDurationUnits(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const
  const first = parts.findIndex(([count]) => count > 0)
  return (first < 0 ? parts.slice(-1) : parts.slice(first, first + 2)).map((part) => part.join(' ')).join(' ')
}

/** Rounds to 12 significant digits to remove floating-point noise: 0.30000000000000004 becomes 0.3. */
export function trimFloatNoise(value: number): number {
  return Number(value.toPrecision(12))
}

/**
 * Copies a string, so that a substring does not keep its source in memory. For example, V8 retains a whole request
 * header for as long as any substring of the header is in use.
 */
export function copyString(text: string): string {
  return ` ${text}`.slice(1)
}

/** Quotes a path for a shell command that a message suggests, unless the path needs no quotes. */
export function shellQuote(path: string): string {
  return /^[\w./@:+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`
}
