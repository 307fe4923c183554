import type { Rumor, RumorMessage } from 'hearsay-extras/unstable'
import type { Layer, LayerEvent, PeerId } from 'hearsay/core'

/**
 * Called for every received message. `isAccepted` is false if the receiver had reached its limit of calls per cycle.
 */
export type ReceiveListener = (from: PeerId, to: PeerId, message: RumorMessage, isAccepted: boolean) => void

/** Wraps a rumor layer and reports every message that it receives. */
export class WatchedRumor implements Layer<RumorMessage> {
  readonly #layer: Rumor
  readonly #self: PeerId
  readonly #watch: ReceiveListener

  constructor(layer: Rumor, self: PeerId, watch: ReceiveListener) {
    this.#layer = layer
    this.#self = self
    this.#watch = watch
  }

  start(): void {
    this.#layer.start()
  }

  onMessage(from: PeerId, message: RumorMessage): void {
    const before = this.#layer.counters.rejectedCalls
    this.#layer.onMessage(from, message)
    this.#watch(from, this.#self, message, this.#layer.counters.rejectedCalls === before)
  }

  onTimer(kind: number, key: number): void {
    this.#layer.onTimer(kind, key)
  }

  onEvent(event: LayerEvent): void {
    this.#layer.onEvent(event)
  }
}
