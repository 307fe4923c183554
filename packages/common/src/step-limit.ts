const MAX_STEP = 0x100000000

/**
 * Bounds a counter from the network by its step. With only a ceiling, one message could raise the counter to that
 * ceiling, after which it could never advance.
 */
export class StepLimit {
  #highest = 0

  /**
   * Returns whether a value is at most 2^32 above the highest so far. A rejected value raises the limit by one step, so
   * that a node that is far behind catches up when its peers repeat the value.
   */
  admits(value: number): boolean {
    const limit = this.#highest + MAX_STEP
    this.#highest = Math.max(this.#highest, Math.min(value, limit))
    return value <= limit
  }
}
