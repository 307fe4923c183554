import { type Env, type TimerId, WrappedEnv } from 'hearsay/core'

/** An `Env` that suppresses the shuffles of HyParView and Cyclon by ignoring their shuffle timer (kind 0). */
class NoShuffleEnv extends WrappedEnv {
  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return kind === 0 ? NO_TIMER : super.setTimer(delayMs, kind, key)
  }
}

/** Returns `env` itself if `hasCycles` is true. Otherwise returns a wrapper that suppresses shuffles. */
export function withCycles(env: Env, hasCycles: boolean): Env {
  return hasCycles ? env : new NoShuffleEnv(env)
}

/** A timer id that refers to no timer. */
const NO_TIMER = 0
