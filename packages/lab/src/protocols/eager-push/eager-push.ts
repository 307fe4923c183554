import { MessageHistory } from 'hearsay-common'
import type { DeliveredEvent, Dissemination, Env, Layer, PeerId, PeerSampler } from 'hearsay/core'
import { EAGER_PUSH_TAGS, type EagerGossip } from './protocol.ts'
import { type EagerPushOptions, eagerPushOptions } from './options.ts'

/**
 * Eager push (flooding): when a node first receives a message, it immediately forwards the message to some or all peers
 * in its view. Each node forwards a message only once. Lost messages are not repaired.
 *
 * This is the baseline that gossip protocols are compared with (Leitão, Pereira, Rodrigues, "HyParView", DSN 2007,
 * section 5; Kermarrec, Massoulié, Ganesh, IEEE TPDS 14(3), 2003).
 */
export class EagerPush implements Layer<EagerGossip>, Dissemination {
  readonly #env: Env<EagerGossip>
  readonly #sampler: PeerSampler
  readonly #options: EagerPushOptions
  readonly #history: MessageHistory
  #sent = 0

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(env: Env<EagerGossip>, sampler: PeerSampler, options: Partial<EagerPushOptions> = {}) {
    this.#env = env
    this.#sampler = sampler
    this.#options = eagerPushOptions(options)
    this.#history = new MessageHistory(this.#options.seenTtlMs, this.#options.maxSeenIds, 0)
  }

  /** The number of payloads sent so far. */
  get sent(): number {
    return this.#sent
  }

  start(): void {
    // no periodic work
  }

  broadcast(payload: Uint8Array): number {
    const id = this.#env.random() * 0x200000 + (this.#env.random() >>> 11) // 53 bits
    this.#deliver(this.#env.self, id, 0, payload)
    return id
  }

  onMessage(from: PeerId, { id, hops, payload }: EagerGossip): void {
    if (!this.#history.has(id)) this.#deliver(from, id, hops, payload)
  }

  onTimer(): void {
    // no timers
  }

  onEvent(): void {
    // the sampler handles failed peers
  }

  #deliver(from: PeerId, id: number, hops: number, payload: Uint8Array): void {
    this.#history.add(id, hops, payload, this.#env.now())
    const message: EagerGossip = { tag: EAGER_PUSH_TAGS.gossip, id, hops: hops + 1, payload }
    for (const peer of this.#targets(from)) this.#send(peer, message)
    const event: DeliveredEvent = { type: 'delivered', id, from, hops, payload }
    this.#env.emit(event)
  }

  #targets(from: PeerId): readonly PeerId[] {
    const { fanout } = this.#options
    const { neighbors } = this.#sampler
    const peers = fanout >= neighbors.length ? [...neighbors] : this.#sampler.sample(fanout + 1)
    return peers.filter((peer) => peer !== from).slice(0, fanout)
  }

  #send(to: PeerId, message: EagerGossip): void {
    this.#sent++
    const { channel } = this.#options
    const fits = channel !== 'datagram' || this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(to, message, fits ? channel : 'stream')
  }
}
