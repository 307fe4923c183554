/** An event handler's counters. They cover the time since the agent started. */
export interface HandlerStats {
  readonly on: string
  /** The program, without its arguments. */
  readonly program: string
  readonly runs: number
  /** The number of runs that failed for any reason, such as a non-zero exit code, a timeout or too much output. */
  readonly failures: number
  readonly timeouts: number
  /** The number of runs that were killed for producing too much output. */
  readonly floods: number
  /** The exit code of the last run. Null if a signal killed that run, or if the handler has never run. */
  readonly lastExitCode: number | null
  readonly lastMs: number
  /** The total duration of all runs, in milliseconds. */
  readonly totalMs: number
  /** The number of queued events. */
  readonly waiting: number
  /**
   * The number of dropped events. An event is dropped if the queue is full. A query is also dropped if its deadline
   * passes while it is queued.
   */
  readonly dropped: number
}
