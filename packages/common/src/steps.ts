const MAX_STEP = 0x100000000

/**
 * Limits how far one message can advance a counter. Without a limit, a single message could raise the counter to its
 * maximum, where it would stay.
 */
export class StepLimit {
  #highest = 0

  /**
   * Returns false if `value` is more than 2^32 above the highest value so far. Each rejection raises this limit by
   * 2^32, so a node that is far behind eventually catches up.
   */
  admits(value: number): boolean {
    const limit = this.#highest + MAX_STEP
    this.#highest = Math.max(this.#highest, Math.min(value, limit))
    return value <= limit
  }
}

/**
 * A generator that splits slow work into steps, so that the event loop can run in between. If a step yields `true`,
 * overload detection ignores that step. Yield `true` for work that the local node requested.
 */
export type Steps<R = void> = Generator<true | undefined, R, void>

/** Runs all steps at once, and returns their result. */
export function complete<R>(steps: Steps<R>): R {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
