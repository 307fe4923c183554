/** A sublist that still fails. */
export interface MinimizedList<T> {
  readonly items: readonly T[]
  /**
   * Whether the list is known to be minimal, meaning that removing any one item makes the failure disappear. False if
   * the search was interrupted.
   */
  readonly isMinimal: boolean
}

/**
 * Tests whether a sublist fails. The generator yields the test runs, and the caller executes them. A result of
 * undefined stops the search.
 */
type Test<T, Step, Result> = (part: readonly T[]) => Generator<Step, boolean | undefined, Result>

/**
 * Shrinks a list that makes a test fail, by trying smaller and smaller subsets and their complements. This is ddmin
 * from figure 3 of Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", IEEE TSE 28(2), 2002.
 */
export function* ddmin<T, Step, Result>(
  all: readonly T[],
  fails: Test<T, Step, Result>,
): Generator<Step, MinimizedList<T>, Result> {
  let items = all
  let parts = 2
  while (items.length > 0) {
    const smaller = yield* firstFailing(candidates(items, Math.min(parts, items.length)), fails)
    if (smaller === undefined) return { items, isMinimal: false }
    if (smaller !== 'none') {
      const isSubset = smaller.length <= Math.ceil(items.length / parts)
      items = smaller
      parts = isSubset ? 2 : Math.max(2, parts - 1)
    } else if (parts >= items.length) return { items, isMinimal: true }
    else parts = Math.min(items.length, 2 * parts)
  }
  return { items, isMinimal: true }
}

function* firstFailing<T, Step, Result>(
  tries: readonly (readonly T[])[],
  fails: Test<T, Step, Result>,
): Generator<Step, readonly T[] | 'none' | undefined, Result> {
  for (const part of tries) {
    const isFailing = yield* fails(part)
    if (isFailing === undefined) return undefined
    if (isFailing) return part
  }
  return 'none'
}

/**
 * Returns the lists to test: each subset of `items`, then each complement. For a single item, returns only the empty
 * list.
 */
function candidates<T>(items: readonly T[], parts: number): (readonly T[])[] {
  if (items.length === 1) return [[]]
  const bounds = Array.from({ length: parts + 1 }, (_, i) => Math.floor((i * items.length) / parts))
  const subsets = bounds.slice(1).map((end, i) => items.slice(bounds[i], end))
  if (parts === 2) return subsets
  const rests = bounds.slice(1).map((end, i) => [...items.slice(0, bounds[i]), ...items.slice(end)])
  return [...subsets, ...rests]
}
