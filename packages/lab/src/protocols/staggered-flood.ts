import { BYTES, defineProtocol, type Env, type Layer, list, type PeerId, type Protocol, record } from 'hearsay/core'

/** The payloads of one flush. */
export interface FloodMessage {
  readonly tag: 0
  readonly payloads: readonly Uint8Array[]
}

/** Emitted once for each payload, including the node's own. */
export interface FloodEvent {
  readonly type: 'delivered'
  readonly payload: Uint8Array
}

/** The wire protocol of {@link StaggeredFlood}. */
export const FLOOD_PROTOCOL: Protocol<FloodMessage, FloodEvent> = defineProtocol({
  name: 'staggered-flood',
  id: 1007,
  version: 1,
  tags: { flush: 0 },
  codecs: { 0: record({ payloads: list(BYTES, 65_536) }) },
  maxMessageBytes: 16 * 1024 * 1024,
})

/**
 * Lightning's staggered broadcast (BOLT 7). At a fixed interval, a node forwards new payloads to its neighbors. It
 * never sends a payload back to a neighbor that sent it. The layer keeps all payloads forever, so use it only in
 * simulations.
 */
export class StaggeredFlood implements Layer<FloodMessage> {
  readonly #env: Env<FloodMessage, FloodEvent>
  readonly #neighbors: readonly PeerId[]
  readonly #intervalMs: number
  readonly #idOf: (payload: Uint8Array) => number
  readonly #seen = new Set<number>()
  readonly #queued = new Map<number, { readonly payload: Uint8Array; readonly senders: Set<PeerId> }>()

  constructor(
    env: Env<FloodMessage, FloodEvent>,
    neighbors: readonly PeerId[],
    intervalMs: number,
    idOf: (payload: Uint8Array) => number,
  ) {
    this.#env = env
    this.#neighbors = neighbors
    this.#intervalMs = intervalMs
    this.#idOf = idOf
  }

  start(): void {
    this.#env.setTimer(this.#intervalMs, 0, 0)
  }

  broadcast(payload: Uint8Array): void {
    this.onMessage(this.#env.self, { tag: 0, payloads: [payload] })
  }

  onMessage(from: PeerId, { payloads }: FloodMessage): void {
    for (const payload of payloads) {
      const id = this.#idOf(payload)
      this.#queued.get(id)?.senders.add(from)
      if (this.#seen.has(id)) continue
      this.#seen.add(id)
      this.#queued.set(id, { payload, senders: new Set([from]) })
      this.#env.emit({ type: 'delivered', payload })
    }
  }

  onTimer(): void {
    this.start()
    const queued = [...this.#queued.values()]
    this.#queued.clear()
    for (const peer of this.#neighbors) {
      const payloads = queued.filter(({ senders }) => !senders.has(peer)).map(({ payload }) => payload)
      if (payloads.length > 0) this.#env.send(peer, { tag: 0, payloads }, 'datagram')
    }
  }

  onEvent(): void {}
}
