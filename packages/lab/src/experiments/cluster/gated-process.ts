import type { Env, Layer, LayerEvent, Message, PeerId } from 'hearsay/core'
import { type Gate, GatedEnv } from './gated-env.ts'

/**
 * A process with a gate. While the gate is closed, incoming and outgoing messages are queued. They are released when
 * the gate opens. The process's clock and timers keep running.
 */
export class GatedProcess<L extends Layer = Layer> implements Layer, Gate {
  readonly inner: L
  readonly #gatedEnv: GatedEnv
  #outbox: (() => void)[] = []
  #inbox: (() => void)[] = []

  constructor(env: Env, create: (env: Env) => L) {
    this.#gatedEnv = new GatedEnv(env, (send) => this.#outbox.push(send))
    this.inner = create(this.#gatedEnv)
  }

  close(): void {
    this.#gatedEnv.isClosed = true
  }

  /** Sends the queued outgoing messages, then handles the queued incoming ones. */
  open(): void {
    this.#gatedEnv.isClosed = false
    const pending = [...this.#outbox, ...this.#inbox]
    this.#outbox = []
    this.#inbox = []
    for (const action of pending) action()
  }

  start(): void {
    this.inner.start()
  }

  onMessage(from: PeerId, message: Message): void {
    this.#receive(() => this.inner.onMessage(from, message))
  }

  onEvent(event: LayerEvent): void {
    this.#receive(() => this.inner.onEvent(event))
  }

  onTimer(kind: number, key: number): void {
    this.inner.onTimer(kind, key)
  }

  #receive(handle: () => void): void {
    if (this.#gatedEnv.isClosed) this.#inbox.push(handle)
    else handle()
  }
}
