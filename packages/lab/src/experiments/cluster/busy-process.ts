import type { Env, Layer, LayerEvent, Message, PeerId } from 'hearsay/core'

/**
 * A CPU-starved process: incoming messages wait in a FIFO queue, and each takes a fixed service time. Timers fire
 * normally. With a service time of 0, it behaves like any other process.
 */
export class BusyProcess implements Layer {
  /** The time needed per message, in milliseconds. */
  serviceMs = 0
  readonly #env: Env
  readonly #inner: Layer
  readonly #queue: (() => void)[] = []

  constructor(env: Env, create: (env: Env) => Layer) {
    this.#env = env
    this.#inner = create(env)
  }

  start(): void {
    this.#inner.start()
  }

  onMessage(from: PeerId, message: Message): void {
    this.#serve(() => this.#inner.onMessage(from, message))
  }

  onEvent(event: LayerEvent): void {
    this.#inner.onEvent(event)
  }

  onTimer(kind: number, key: number): void {
    if (kind === SERVED) this.#finish()
    else this.#inner.onTimer(kind, key)
  }

  #serve(handle: () => void): void {
    if (this.serviceMs === 0 && this.#queue.length === 0) return handle()
    this.#queue.push(handle)
    if (this.#queue.length === 1) this.#begin()
  }

  #begin(): void {
    this.#env.setTimer(this.serviceMs, SERVED, 0)
  }

  #finish(): void {
    this.#queue.shift()?.()
    if (this.#queue.length > 0) this.#begin()
  }
}

/**
 * The timer kind for the end of a message's service time. The value is high, so it does not collide with the layers'
 * timer kinds.
 */
const SERVED = 0xffff
