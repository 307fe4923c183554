import type { Env } from '../../core/env.ts'
import type { LagEvent } from '../../core/event.ts'
import type { Layer } from '../../core/layer.ts'

/** Shorter pauses do not cost a node its singletons. */
const MIN_PAUSE_MS = 1000
/** A node learns within this time that a pause has cost it a singleton. */
const RECENT_MS = 2000

/** Remembers the last pause of the process, such as a blocked event loop. */
export class PauseWatch implements Layer {
  readonly eventTypes: readonly string[] = ['lag']
  readonly #env: Pick<Env, 'now'>
  #last = { ms: 0, endedAt: 0 }

  constructor(env: Pick<Env, 'now'>) {
    this.#env = env
  }

  /** The length of the pause that has just ended, in milliseconds, or 0 if there was none. */
  get recentMs(): number {
    return this.#env.now() - this.#last.endedAt <= RECENT_MS ? this.#last.ms : 0
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {}

  onEvent({ ms }: LagEvent): void {
    if (ms >= MIN_PAUSE_MS) this.#last = { ms, endedAt: this.#env.now() }
  }
}
