/**
 * Slow work that yields after each step, such as checking one signature, so that the event loop can turn in between. It
 * yields `true` if this node has asked for the work, which then does not count toward a storm.
 */
export type Steps<R = void> = Generator<true | undefined, R, void>

/** Runs all steps at once, and returns their result. */
export function complete<R>(steps: Steps<R>): R {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
