import { Rng } from 'hearsay-common'
import type { Channel, Env, PeerId, TimerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { Message } from '../../core/message.ts'
import { EVENT, PARKED, msToTicks, TICKS_PER_MS } from './event-kind.ts'
import type { NodeClock } from './node-clock.ts'
import type { World } from './world.ts'

/** The destination of a node's messages and events. */
export interface NodeOutput {
  send(to: PeerId, message: Message, channel: Channel): void
  emit(event: LayerEvent): void
}

/** The `Env` of one simulated process, valid from its start until it crashes. */
export class NodeEnv implements Env {
  readonly self: PeerId
  readonly packetBudget: number
  readonly #world: World
  readonly #clock: NodeClock
  readonly #output: NodeOutput
  #rng: Rng
  #isClosed = false

  /** @param seed - The seed of this process's random stream. */
  constructor(self: PeerId, world: World, clock: NodeClock, output: NodeOutput, seed: number) {
    this.self = self
    this.packetBudget = world.packetBudget
    this.#world = world
    this.#clock = clock
    this.#output = output
    this.#rng = new Rng(seed)
  }

  now(): number {
    return this.#clock.read(this.#world.tick) / TICKS_PER_MS
  }

  random(): number {
    return this.#rng.next()
  }

  sizeOf(message: Message): number {
    return this.#world.sizeOf(message)
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    if (!this.#isClosed) this.#output.send(to, message, channel)
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    if (this.#isClosed) return NO_TIMER
    const due = this.#clock.base(this.#world.tick) + Math.max(0, msToTicks(delayMs)) / this.#clock.rate
    return this.#world.scheduleOwned(this.#clock.isPaused ? due + PARKED : due, this.self, EVENT.timer, kind, key)
  }

  clearTimer(timer: TimerId): void {
    if (!this.#isClosed) this.#world.cancelOwned(this.self, timer)
  }

  emit(event: LayerEvent): void {
    if (!this.#isClosed) this.#output.emit(event)
  }

  /** Restarts the random stream from another seed. */
  reseed(seed: number): void {
    this.#rng = new Rng(seed)
  }

  /** Marks the process as crashed. Later sends, timers and events are ignored. */
  close(): void {
    this.#isClosed = true
  }
}

/** A handle that matches no timer. */
const NO_TIMER = -1
