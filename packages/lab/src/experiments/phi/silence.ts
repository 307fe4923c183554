/**
 * Returns the shortest silence up to `maxMs` for which `isOver` is true, to within a nanosecond, or NaN if there is
 * none.
 */
export function silenceUntil(isOver: (silenceMs: number) => boolean, maxMs: number): number {
  if (!isOver(maxMs)) return Number.NaN
  let [below, above] = [0, maxMs]
  while (above - below > 1e-6) {
    const middle = (below + above) / 2
    if (isOver(middle)) above = middle
    else below = middle
  }
  return above
}
