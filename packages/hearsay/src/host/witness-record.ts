/**
 * One text value in a service that you already run, which votes as a witness. Pass it as the option `witness`.
 *
 * The value is ASCII without spaces, and has a few kilobytes in most clusters. It holds no key of a map and no secret.
 * Both methods must see the latest write, so do not use a read replica. If one rejects, the node reports the error's
 * message, and tries again later.
 *
 * @example
 * let stored: string | undefined
 * const record: WitnessRecord = {
 *   read: async () => stored,
 *   async compareAndSet(expected, next) {
 *     if (stored !== expected) return false
 *     stored = next
 *     return true
 *   },
 * }
 */
export interface WitnessRecord {
  /** Names the record in messages, in `hearsay doctor` and in the dashboard. Default: `'record'`. */
  readonly name?: string | undefined
  /** Resolves to the value, or to `undefined` if none has been written. */
  read(options: WitnessRecordOptions): Promise<string | undefined>
  /**
   * Replaces the value atomically, if it is still `expected`. That is `undefined` if {@link read} has found none.
   *
   * @returns Whether the value was replaced. If that is unknown, as after a timeout, reject instead.
   */
  compareAndSet(expected: string | undefined, next: string, options: WitnessRecordOptions): Promise<boolean>
}

/** The options that a node passes to the methods of a {@link WitnessRecord}. */
export interface WitnessRecordOptions {
  /** Aborts when the node stops waiting for the result. */
  readonly signal: AbortSignal
}
