import type { Channel, Env, PeerId, TimerId } from './env.ts'
import type { LayerEvent } from './event.ts'
import type { Message } from './message.ts'

/**
 * Delegates every method to another environment. Subclass it to override a few of them.
 *
 * @example
 * class Unlucky extends WrappedEnv {
 *   override random = (): number => 0
 * }
 */
export class WrappedEnv implements Env {
  readonly self: PeerId
  readonly #outer: Env

  constructor(outer: Env) {
    this.#outer = outer
    this.self = outer.self
  }

  get packetBudget(): number {
    return this.#outer.packetBudget
  }

  get isOverloaded(): boolean {
    return this.#outer.isOverloaded === true
  }

  now(): number {
    return this.#outer.now()
  }

  random(): number {
    return this.#outer.random()
  }

  sizeOf(message: Message): number {
    return this.#outer.sizeOf(message)
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    this.#outer.send(to, message, channel)
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#outer.setTimer(delayMs, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#outer.clearTimer(timer)
  }

  emit(event: LayerEvent): void {
    this.#outer.emit(event)
  }
}
