import { deriveSeed, Rng, randomFloat } from '../../packages/hearsay/src/base/rng.ts'
import type { Env, TimerId } from '../../packages/hearsay/src/core/env.ts'
import { WrappedEnv } from '../../packages/hearsay/src/core/wrapped-env.ts'

/**
 * An environment whose timers fire up to `maxMs` late, as in a busy process. It uses a separate random stream, so other
 * random choices are unaffected.
 */
export class LateTimers extends WrappedEnv {
  readonly #maxMs: number
  readonly #rng: Rng

  constructor(env: Env, maxMs: number, seed: number) {
    super(env)
    this.#maxMs = maxMs
    this.#rng = new Rng(deriveSeed(seed, env.self, Math.round(env.now())))
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return super.setTimer(delayMs + this.#maxMs * randomFloat(() => this.#rng.next()), kind, key)
  }
}
