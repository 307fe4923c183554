import type { LayerEvent } from '../core/event.ts'

/**
 * Buffers the events that a node's layers emit until the current handler returns.
 *
 * Events are delivered in order. A listener may therefore call back into the node: any events that this causes are
 * delivered after those already queued.
 */
export class LayerEventQueue {
  #events: LayerEvent[] = []
  #isFlushing = false

  add(event: LayerEvent): void {
    this.#events.push(event)
  }

  /** Delivers all queued events, including those that the listener causes. */
  flush(listener: (event: LayerEvent) => void): void {
    if (this.#isFlushing) return // re-entered from a listener: the outer call delivers the rest
    if (this.#events.length === 0) return
    this.#isFlushing = true
    let delivered = 0
    try {
      while (delivered < this.#events.length) listener(this.#events[delivered++] as LayerEvent)
    } finally {
      this.#events = delivered === this.#events.length ? [] : this.#events.slice(delivered)
      this.#isFlushing = false
    }
  }
}
