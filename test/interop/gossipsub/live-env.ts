import { Rng } from 'hearsay-common'
import type { Channel, Env, PeerId, TimerId } from '../../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../../packages/hearsay/src/core/event.ts'
import type { Layer } from '../../../packages/hearsay/src/core/layer.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'

/** A real-time environment for a layer, over any transport. */
export class LiveEnv implements Env {
  readonly self: PeerId = 0 as PeerId
  readonly packetBudget: number = Number.MAX_SAFE_INTEGER
  layer: Layer | undefined
  readonly #rng: Rng
  readonly #send: (to: PeerId, message: Message) => void
  readonly #emit: (event: LayerEvent) => void
  readonly #timers = new Map<TimerId, NodeJS.Timeout>()
  #lastTimer = 0

  constructor(seed: number, send: (to: PeerId, message: Message) => void, emit: (event: LayerEvent) => void) {
    this.#rng = new Rng(seed)
    this.#send = send
    this.#emit = emit
  }

  now(): number {
    return performance.now()
  }

  random(): number {
    return this.#rng.next()
  }

  /** Returns 0, because streams have no size limit. */
  sizeOf(): number {
    return 0
  }

  send(to: PeerId, message: Message, _channel: Channel): void {
    this.#send(to, message)
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    const id = ++this.#lastTimer
    const fire = (): void => {
      this.#timers.delete(id)
      this.layer?.onTimer(kind, key)
    }
    this.#timers.set(id, setTimeout(fire, delayMs))
    return id
  }

  clearTimer(timer: TimerId): void {
    clearTimeout(this.#timers.get(timer))
    this.#timers.delete(timer)
  }

  emit(event: LayerEvent): void {
    this.#emit(event)
  }

  stop(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer)
    this.#timers.clear()
  }
}
