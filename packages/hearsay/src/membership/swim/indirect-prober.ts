import type { PeerId } from '../../core/env.ts'
import { emit, type SwimContext, TIMER } from './context.ts'
import type { Gossiper } from './gossiper.ts'
import { type Ack, type IndirectPing, type Nack, type Ping, SWIM_TAGS } from './messages.ts'
import type { ProbeTimeouts } from './probe-timeouts.ts'

/** A ping sent on another member's behalf. */
interface Relay {
  readonly requester: PeerId
  readonly requesterNode: string | undefined
  readonly sequence: number
}

/** The helper side of SWIM's indirect probes: pings the target and forwards the result. */
export class IndirectProber {
  readonly #context: SwimContext
  readonly #gossip: Gossiper
  readonly #timeouts: ProbeTimeouts | undefined
  /**
   * The pings that this node has sent on behalf of other members. The map exists only while a ping is pending, which
   * saves memory in large simulations.
   */
  #open: Map<number, Relay> | undefined

  constructor(context: SwimContext, gossip: Gossiper, timeouts: ProbeTimeouts | undefined) {
    this.#context = context
    this.#gossip = gossip
    this.#timeouts = timeouts
  }

  /**
   * Pings the target of an indirect probe on behalf of `from`.
   * @param sequence - A fresh sequence number for the ping that this node sends.
   */
  begin(from: PeerId, request: IndirectPing, sequence: number): void {
    const { env, node, options } = this.#context
    this.#open ??= new Map()
    if (this.#open.size >= MAX_RELAYS) return emit(this.#context, { type: 'input-rejected', code: 'ERR_TABLE_FULL' })
    const { source: requester = from, sourceNode: requesterNode } = request
    this.#open.set(sequence, { requester, requesterNode, sequence: request.sequence })
    const timeoutMs = Math.max(options.probeTimeoutMs, (this.#timeouts?.of(request.node) ?? 0) / NACK_FRACTION)
    if (request.nack) env.setTimer(timeoutMs * NACK_FRACTION, TIMER.relayNack, sequence)
    env.setTimer(timeoutMs, TIMER.relayTimeout, sequence)
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence, node: request.node, source: env.self, sourceNode: node }
    this.#gossip.sendWithPiggyback(request.target, request.node, ping)
  }

  /** Forwards an ack that belongs to a relayed ping. */
  onAck({ sequence }: Ack): void {
    const relay = this.#open?.get(sequence)
    if (relay === undefined) return
    this.end(sequence)
    const ack: Ack = { tag: SWIM_TAGS.ack, sequence: relay.sequence, payload: NO_PAYLOAD }
    this.#gossip.sendWithPiggyback(relay.requester, relay.requesterNode, ack)
  }

  /**
   * Tells the requester of an indirect probe that the target has not responded yet. If the target's ack arrives later,
   * it is still forwarded.
   */
  sendNack(sequence: number): void {
    const relay = this.#open?.get(sequence)
    if (relay === undefined) return
    const nack: Nack = { tag: SWIM_TAGS.nack, sequence: relay.sequence }
    this.#gossip.sendWithPiggyback(relay.requester, relay.requesterNode, nack)
  }

  /** Stops waiting for an ack. */
  end(sequence: number): void {
    this.#open?.delete(sequence)
    if (this.#open?.size === 0) this.#open = undefined
  }
}

/**
 * A helper sends a nack after this fraction of the probe timeout (Lifeguard, section IV-A). memberlist waits for the
 * full timeout instead, so with LAN settings its nack arrives too late to count.
 */
const NACK_FRACTION = 0.8
/**
 * The maximum number of indirect pings that this node runs at once. Ignoring further requests is safe, because each
 * requester asks several helpers.
 */
const MAX_RELAYS = 1024
const NO_PAYLOAD = new Uint8Array(0)
