/** The test suites run the `small` size; `npm run verify` and `npm run nightly` run the `full` size. */
export type CheckSize = 'small' | 'full'

/** Collects the results of a check. */
export interface Report {
  /** Records a measurement. */
  figure(name: string, value: number | string, unit?: string): void
  /** Records a remark for the reader. */
  note(text: string): void
  /** Records a failure unless `condition` is true. Does not throw, so that one run shows every failure. */
  expect(condition: boolean, message: string): void
  /** Like `expect`, for a speed that depends on the machine. With `HEARSAY_TARGETS=report`, a miss is only a warning. */
  target(condition: boolean, message: string): void
  /** Reports the current step. */
  progress(text: string): void
  /** Marks the check as skipped, for example because a peer program is missing. With `CI=true` a skip is a failure. */
  skip(reason: string): void
}

/** An acceptance check: one guarantee of the project, verified by a program. See README.md in this folder. */
export interface Check {
  /** The name of the check's file, without the extension, as in `npm run verify -- NAME`. */
  readonly name: string
  /** A one-line summary of the guarantee. */
  readonly title: string
  /** The timeout of the small size, in milliseconds. Default: 240,000. */
  readonly smallTimeoutMs?: number
  run(size: CheckSize, report: Report, signal: AbortSignal): Promise<void>
}
