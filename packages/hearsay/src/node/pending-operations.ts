import type { HearsayError } from './errors.ts'
import { PayloadOperation } from './payloads/payload-operation.ts'
import type { Runtime } from './runtime.ts'

/** Tracks pending operations so that they can be rejected together on close. */
export class PendingOperations {
  readonly #runtime: Runtime
  readonly #pending = new Set<PayloadOperation>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /**
   * Runs an operation and returns its result.
   *
   * @throws {HearsayError} `ERR_ABORTED`, or the error passed to {@link rejectAll}.
   */
  async run<T>(start: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const operation = new PayloadOperation(this.#runtime, signal)
    this.#pending.add(operation)
    try {
      operation.throwIfFailed()
      return await operation.race(start())
    } finally {
      operation.dispose()
      this.#pending.delete(operation)
    }
  }

  /** Rejects all pending operations. */
  rejectAll(error: HearsayError): void {
    for (const operation of this.#pending) operation.fail(error)
  }
}
