import cliProgress, { type Options, type Params, type SingleBar } from 'cli-progress'
import { formatDurationUnits } from 'hearsay-common'

/** No time estimate is shown until this fraction of the work is done. */
const MIN_FRACTION_FOR_ESTIMATE = 0.02

const BAR_STYLE: Options = { barsize: 24, barCompleteChar: '━', barIncompleteChar: '╌' }

/** A one-line progress display that redraws in place. It prints nothing unless the stream is a terminal. */
export class ProgressBar implements Disposable {
  readonly #bar: SingleBar
  #line: { label: string; fraction: number | undefined; secondsLeft: number | undefined } | undefined
  #isDisposed = false

  constructor(stream: NodeJS.WritableStream = process.stderr) {
    const format = (options: Options, { maxWidth }: Params): string => this.#format(options).slice(0, maxWidth - 1)
    // `linewrap: true` leaves the terminal's wrapping mode alone, which a killed process could not restore.
    this.#bar = new cliProgress.SingleBar({ ...BAR_STYLE, stream, format, clearOnComplete: true, linewrap: true })
  }

  /**
   * Sets the line's contents. The line is redrawn at most ten times per second.
   *
   * @param fraction - The completed fraction, from 0 to 1. Without it, only the label is shown.
   */
  update(label: string, fraction?: number, secondsLeft?: number): void {
    if (this.#isDisposed) return
    const isFirst = this.#line === undefined
    this.#line = { label, fraction, secondsLeft }
    if (isFirst) this.#bar.start(1, 0)
    else this.#bar.update({})
  }

  /** Erases the progress line, and ignores any later updates. Call it before printing anything else. */
  [Symbol.dispose](): void {
    this.#isDisposed = true
    this.#bar.stop()
  }

  #format(options: Options): string {
    const { label = '', fraction, secondsLeft } = this.#line ?? {}
    if (fraction === undefined) return label
    const clamped = Math.min(1, Math.max(0, fraction))
    const percent = `${Math.floor(100 * clamped)} %`.padStart(5)
    const estimate = secondsLeft === undefined ? '' : `  ${formatDurationUnits(1000 * Math.ceil(secondsLeft))} left`
    return `${label} ${cliProgress.Format.BarFormat(clamped, options)} ${percent}${estimate}`
  }
}

/** Extrapolates the time remaining in seconds, or returns `undefined` if it is too early to estimate. */
export function estimateSecondsLeft(fraction: number, elapsedSeconds: number): number | undefined {
  return fraction < MIN_FRACTION_FOR_ESTIMATE ? undefined : Math.max(0, (elapsedSeconds * (1 - fraction)) / fraction)
}
