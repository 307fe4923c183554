import type { Runtime } from './runtime.ts'

/** How long a leave may take in all, ms: two broadcasts and their propagation, with a margin. */
const LEAVE_TIMEOUT_MS = 15_000

/** A node's leave, from its beginning until the cluster has been told. */
export class Departure {
  #end: (() => void) | undefined

  /** Begins to leave; resolves when it is done, or takes too long. */
  begin(runtime: Runtime, leave: () => void): Promise<void> {
    return new Promise<void>((resolve) => {
      const cancel = runtime.later(LEAVE_TIMEOUT_MS, resolve)
      this.#end = () => {
        cancel()
        resolve()
      }
      runtime.run(leave)
    })
  }

  /** The cluster has been told, or nobody can be told any more. */
  end(): void {
    this.#end?.()
  }
}
