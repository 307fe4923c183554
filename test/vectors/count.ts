/** Adds to the count for a kind. */
export function count(counts: Map<string, number>, kind: string, amount = 1): void {
  counts.set(kind, (counts.get(kind) ?? 0) + amount)
}
