import { forbiddenSkip } from '../support/skips.ts'
import type { Report } from './check.ts'

/** One measurement of a check. */
export interface Figure {
  readonly name: string
  readonly value: number | string
  readonly unit: string
}

/** Returns whether a missed speed target is a failure. In a release it is only a warning. */
export function areTargetsEnforced(): boolean {
  return process.env['HEARSAY_TARGETS'] !== 'report'
}

/** A report that stores its results in memory and passes progress to a listener. */
export class CollectingReport implements Report {
  readonly figures: Figure[] = []
  readonly notes: string[] = []
  readonly failures: string[] = []
  /** The missed speed targets, unless they are enforced. */
  readonly warnings: string[] = []
  /** The number of expectations checked. */
  expectations = 0
  skipped: string | undefined
  readonly #onProgress: (text: string) => void

  constructor(onProgress: (text: string) => void = () => {}) {
    this.#onProgress = onProgress
  }

  figure(name: string, value: number | string, unit = ''): void {
    this.figures.push({ name, value, unit })
  }

  note(text: string): void {
    this.notes.push(text)
  }

  expect(condition: boolean, message: string): void {
    this.expectations++
    if (!condition) this.failures.push(message)
  }

  target(condition: boolean, message: string): void {
    if (areTargetsEnforced()) this.expect(condition, message)
    else if (!condition) this.warnings.push(message)
  }

  progress(text: string): void {
    this.#onProgress(text)
  }

  skip(reason: string): void {
    this.skipped = reason
    const failure = forbiddenSkip(reason)
    if (failure !== undefined) this.failures.push(failure)
  }

  /** Whether the check ran completely and without a failure. */
  get passed(): boolean {
    return this.failures.length === 0 && this.skipped === undefined
  }
}

/** Formats the figures as aligned lines of name, value and unit. */
export function figureLines(figures: readonly Figure[]): string[] {
  const values = figures.map((figure) => formatValue(figure.value))
  const nameWidth = Math.max(0, ...figures.map((figure) => figure.name.length))
  const valueWidth = Math.max(0, ...values.map((value) => value.length))
  return figures.map((figure, i) =>
    `${figure.name.padEnd(nameWidth)}  ${(values[i] as string).padStart(valueWidth)} ${figure.unit}`.trimEnd(),
  )
}

function formatValue(value: number | string): string {
  if (typeof value === 'string') return value
  if (Number.isInteger(value)) return String(value)
  return Math.abs(value) >= 100 ? value.toFixed(1) : String(Number(value.toPrecision(4)))
}
