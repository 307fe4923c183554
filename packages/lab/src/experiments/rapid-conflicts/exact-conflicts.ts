import type { Watermarks } from './conflicts.ts'

/** Returns the exact probability that Rapid's first proposal omits a failed process. */
export function exactConflicts(failures: number, observers: number, { high, low }: Watermarks): number {
  const cache = new Map<string, number>()

  function probabilityFrom(subjectsWith: readonly number[]): number {
    const key = subjectsWith.join()
    const cached = cache.get(key)
    if (cached !== undefined) return cached
    const probability = hasProposed(subjectsWith) ? Number(isIncomplete(subjectsWith)) : next(subjectsWith)
    cache.set(key, probability)
    return probability
  }

  function next(subjectsWith: readonly number[]): number {
    const left = subjectsWith.reduce((sum, subjects, reports) => sum + subjects * (observers - reports), 0)
    let probability = 0
    for (let reports = 0; reports < observers; reports++) {
      const alerts = (subjectsWith[reports] as number) * (observers - reports)
      if (alerts > 0) probability += (alerts / left) * probabilityFrom(withOneMore(subjectsWith, reports))
    }
    return probability
  }

  function hasProposed(subjectsWith: readonly number[]): boolean {
    return count(subjectsWith, high, observers) > 0 && count(subjectsWith, low, high - 1) === 0
  }

  function isIncomplete(subjectsWith: readonly number[]): boolean {
    return count(subjectsWith, high, observers) < failures
  }

  return probabilityFrom([failures, ...Array.from({ length: observers }, () => 0)])
}

function withOneMore(subjectsWith: readonly number[], reports: number): number[] {
  return subjectsWith
    .with(reports, (subjectsWith[reports] as number) - 1)
    .with(reports + 1, (subjectsWith[reports + 1] as number) + 1)
}

/** Returns how many processes have between `min` and `max` failure reports. */
function count(subjectsWith: readonly number[], min: number, max: number): number {
  let sum = 0
  for (let reports = min; reports <= max; reports++) sum += subjectsWith[reports] as number
  return sum
}
