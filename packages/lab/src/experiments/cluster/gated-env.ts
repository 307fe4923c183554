import { type Env, type Message, type PeerId, type TimerId, WrappedEnv } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'

/** Blocks a process: while the gate is closed, the process neither sends nor receives. */
export interface Gate {
  close(): void
  /** Releases everything that was held back. */
  open(): void
}

/** Stores a send operation to run later. */
export type Hold = (send: () => void, channel: Channel) => void

/** Maps a timer's requested delay to its actual delay, in milliseconds. */
export type Delay = (delayMs: number, timerKind: number) => number

/** An `Env` that defers outgoing messages while its gate is closed. */
export class GatedEnv extends WrappedEnv {
  isClosed = false
  readonly #hold: Hold
  readonly #delay: Delay

  constructor(env: Env, hold: Hold, delay: Delay = (delayMs) => delayMs) {
    super(env)
    this.#hold = hold
    this.#delay = delay
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    if (this.isClosed) this.#hold(() => super.send(to, message, channel), channel)
    else super.send(to, message, channel)
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return super.setTimer(this.#delay(delayMs, kind), kind, key)
  }
}
