import type { HearsayError } from './errors.ts'
import { Attempt } from './payloads/attempt.ts'
import type { Runtime } from './runtime.ts'

/** All that is being waited for with one thing, and ends with it. */
export class Attempts {
  readonly #runtime: Runtime
  readonly #underWay = new Set<Attempt>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /** @throws HearsayError ERR_ABORTED, or what {@link fail} was given */
  async until<T>(begin: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const attempt = new Attempt(this.#runtime, signal)
    this.#underWay.add(attempt)
    try {
      attempt.assertGoesOn()
      return await attempt.until(begin())
    } finally {
      attempt.settle()
      this.#underWay.delete(attempt)
    }
  }

  /** Ends all of them. */
  fail(error: HearsayError): void {
    for (const attempt of this.#underWay) attempt.fail(error)
  }
}
