import { deriveSeed, Rng, unit } from '../../packages/hearsay/src/base/rng.ts'
import type { Env, TimerId } from '../../packages/hearsay/src/core/env.ts'
import { WrappedEnv } from '../../packages/hearsay/src/core/wrapped-env.ts'

/**
 * The environment of a process whose timers come late, as those of a busy one do: each by up to `maxMs`. What else is
 * random there stays as it is without.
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
    return super.setTimer(delayMs + this.#maxMs * unit(() => this.#rng.next()), kind, key)
  }
}
