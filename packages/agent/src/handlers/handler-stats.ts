/** How a handler has fared since its agent began. */
export interface HandlerStats {
  readonly on: string
  /** The program, without its arguments. */
  readonly program: string
  readonly runs: number
  /** Runs that did not end well, for whatever reason: those with an exit code other than 0, and the next two. */
  readonly failures: number
  readonly timeouts: number
  /** Runs that were ended for writing too much. */
  readonly floods: number
  /** Of the last run; null if a signal ended it, or there was none. */
  readonly lastExitCode: number | null
  readonly lastMs: number
  /** All runs together. */
  readonly totalMs: number
  readonly waiting: number
  /** What was not told to it because too much waited. */
  readonly dropped: number
}
