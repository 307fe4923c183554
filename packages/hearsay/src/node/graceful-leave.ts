import type { Runtime } from './runtime.ts'

/** The time limit for a graceful leave: two broadcasts and their propagation, plus a margin. */
const LEAVE_TIMEOUT_MS = 15_000

/** Tracks a graceful leave until it has been gossiped or times out. */
export class GracefulLeave {
  #finish: (() => void) | undefined

  /** Starts the leave. Resolves when it completes or times out. */
  start(runtime: Runtime, leave: () => void): Promise<void> {
    return new Promise<void>((resolve) => {
      const cancel = runtime.schedule(LEAVE_TIMEOUT_MS, resolve)
      this.#finish = () => {
        cancel()
        resolve()
      }
      runtime.run(leave)
    })
  }

  /** Completes the leave, because it has been gossiped or the node has closed. */
  finish(): void {
    this.#finish?.()
  }
}
