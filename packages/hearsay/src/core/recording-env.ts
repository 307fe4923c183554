import { Rng, TimingWheel } from 'hearsay-common'
import type { Channel, Env, PeerId, TimerId } from './env.ts'
import type { LayerEvent } from './event.ts'
import type { Layer } from './layer.ts'
import type { Message } from './message.ts'

/** A record of one message that a layer sent. */
export interface SentMessage {
  readonly at: number
  readonly to: PeerId
  readonly message: Message
  readonly channel: Channel
}

/** Options for {@link RecordingEnv}. */
export interface RecordingOptions {
  /** The peer id of the node under test. Default: 0. */
  readonly self?: number
  /** The seed of the random number generator. Default: 1. */
  readonly seed?: number
  /** The packet size in bytes. Default: 1398, which is memberlist's 1400 minus the compound header. */
  readonly packetBudget?: number
  /** Returns a message's size in bytes. Default: 50 for every message. */
  readonly sizeOf?: (message: Message) => number
}

/** An environment for unit tests. It records messages and events, and time passes only when the test advances it. */
export class RecordingEnv implements Env {
  readonly self: PeerId
  readonly packetBudget: number
  /** The messages sent so far, oldest first. A test may clear the list. */
  readonly sent: SentMessage[] = []
  /** The events emitted so far, oldest first. */
  readonly events: LayerEvent[] = []
  readonly #rng: Rng
  readonly #sizeOf: (message: Message) => number
  readonly #wheel = new TimingWheel()

  constructor(options: RecordingOptions = {}) {
    this.self = (options.self ?? 0) as PeerId
    this.packetBudget = options.packetBudget ?? 1398
    this.#rng = new Rng(options.seed ?? 1)
    this.#sizeOf = options.sizeOf ?? (() => 50)
  }

  now(): number {
    return this.#wheel.now / TICKS_PER_MS
  }

  random(): number {
    return this.#rng.next()
  }

  sizeOf(message: Message): number {
    return this.#sizeOf(message)
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    this.sent.push({ at: this.now(), to, message, channel })
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#wheel.schedule(this.#wheel.now + Math.round(delayMs * TICKS_PER_MS), 0, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#wheel.cancel(timer)
  }

  emit(event: LayerEvent): void {
    this.events.push(event)
  }

  /** The number of pending timers. */
  get pendingTimers(): number {
    return this.#wheel.size
  }

  /** Advances time by `ms` milliseconds and fires the layer's timers that become due, in order. */
  advance(layer: Layer, ms: number): void {
    const until = this.#wheel.now + Math.round(ms * TICKS_PER_MS)
    for (let entry = this.#wheel.pop(until); entry !== -1; entry = this.#wheel.pop(until)) {
      layer.onTimer(this.#wheel.kindOf(entry), this.#wheel.keyOf(entry))
    }
  }

  /** Returns the recorded messages and clears the list. */
  takeSent(): SentMessage[] {
    return this.sent.splice(0)
  }

  /** Returns the recorded events and clears the list. */
  takeEvents(): LayerEvent[] {
    return this.events.splice(0)
  }
}

const TICKS_PER_MS = 1000
