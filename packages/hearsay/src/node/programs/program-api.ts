/** What to run, and for how long. */
export interface ProgramOptions {
  /** The program and its arguments. No shell reads them. */
  readonly command: readonly string[]
  /** What it may read. */
  readonly input?: string | Uint8Array
  /** Default: that of this process. */
  readonly env?: NodeJS.ProcessEnv
  /** After so long it is ended, ms. */
  readonly timeoutMs: number
  /** Ends it. */
  readonly signal?: AbortSignal
}

/**
 * Why a program has not ended well: it could not be started; it said so by its exit code, or died of a signal; it took too
 * long; it wrote more than a mebibyte; it was gone, and what it had started was not; nobody wanted it any more.
 */
export type ProgramTrouble = 'no-start' | 'exit' | 'timeout' | 'flood' | 'left-behind' | 'aborted'

/** What became of a program. */
export interface ProgramResult {
  readonly trouble: ProgramTrouble | undefined
  /** Undefined if a signal ended it, or it never began. */
  readonly exitCode: number | undefined
  readonly durationMs: number
  /** The beginning of what it wrote to standard output, 64 KiB at most. */
  readonly output: Uint8Array
  /** The end of what it wrote to standard error, or why it could not be started. */
  readonly complaint: string
}
