/**
 * Runs user code without letting an exception interrupt the protocol. The exception is rethrown as an uncaught
 * exception in a microtask.
 */
export function safely(callback: () => void): void {
  try {
    callback()
  } catch (error) {
    rethrowLater(error)
  }
}

/** Fake timers can disable `queueMicrotask`. The error then surfaces as an unhandled rejection instead of being lost. */
function rethrowLater(thrown: unknown): void {
  let isThrown = false
  const rethrow = (): void => {
    if (isThrown) return
    isThrown = true
    throw thrown
  }
  queueMicrotask(rethrow)
  void Promise.resolve().then(rethrow)
}
