import type { StudyResult } from './study.ts'

/** Reads the measurements of a run by name, for the sentences of a study's answer. */
export interface Measured {
  /** @throws Error if the run has no such measurement */
  value(this: void, name: string): number
  /** Formats a measurement with three significant digits, as the plot does. */
  rough(this: void, name: string): string
  /** Formats a measurement whose name ends with `-share` or `-percent` as a percentage. */
  percent(this: void, name: string, digits?: number): string
}

/** Returns the readers for a run's measurements. */
export function measured(measurements: StudyResult['measurements']): Measured {
  const value = (name: string): number => {
    const found = measurements[name]
    if (found === undefined) throw new Error(`the answer needs "${name}", which was not measured`)
    return typeof found === 'number' ? found : found.value
  }
  return {
    value,
    rough: (name) => roughly(value(name)),
    percent: (name, digits = 1) => `${Number(((name.endsWith('-share') ? 100 : 1) * value(name)).toFixed(digits))}%`,
  }
}

/** Formats a number with three significant digits. */
export function roughly(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 })
}

/** Returns a count with its noun, such as "1 node" or "2 nodes". */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`
}

/** Joins items as in "a, b and c". */
export function listed(items: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(items)
}
