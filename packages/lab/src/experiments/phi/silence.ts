/** The least silence up to `maxMs` at which `isOver` holds, within a nanosecond; NaN if it never does. */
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
