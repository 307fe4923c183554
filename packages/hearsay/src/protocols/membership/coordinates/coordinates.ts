import type { Env } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Membership, AckPayloads, ProbedEvent } from '../../../core/ports.ts'
import type { SerfEvent } from '../serf/events.ts'
import { type Coordinate, distance, isValidCoordinate } from './coordinate.ts'
import { LatencyFilter } from './latency-filter.ts'
import { Vivaldi } from './vivaldi.ts'

/** Longer round trips are discarded, as in Serf. */
const RTT_MAX_MS = 10_000

/** Encodes coordinates for the payload of probe acks. */
export interface CoordinateCodec {
  encode(coordinate: Coordinate): Uint8Array
  /** Returns `undefined` if the payload is not a coordinate. */
  decode(payload: Uint8Array): Coordinate | undefined
}

/**
 * Tracks the network coordinates of this node and the members it has probed, to estimate round-trip times. It sends no
 * messages of its own: coordinates are piggybacked on probe acks.
 *
 * @example
 * const coordinates = new Coordinates(env, swim, {
 *   encode: (coordinate) => Buffer.from(JSON.stringify(coordinate)),
 *   decode: (payload) => (payload.length === 0 ? undefined : JSON.parse(Buffer.from(payload).toString())),
 * })
 */
export class Coordinates implements Layer {
  readonly #node: string
  readonly #codec: CoordinateCodec
  readonly #own: Vivaldi
  readonly #latencies = new LatencyFilter()
  readonly #others = new Map<string, Coordinate>()
  #rejected = 0

  constructor(env: Env, membership: Pick<Membership, 'node'> & AckPayloads, codec: CoordinateCodec) {
    this.#node = membership.node
    this.#codec = codec
    this.#own = new Vivaldi(() => env.random())
    membership.provideAckPayload(() => codec.encode(this.#own.coordinate))
  }

  /** The number of acks with an invalid coordinate or round-trip time. */
  get rejected(): number {
    return this.#rejected
  }

  /** The number of times this node's coordinate was reset. */
  get resets(): number {
    return this.#own.resets
  }

  /** Returns a member's coordinate as of its last probe. This node's own is available after the first measurement. */
  of(node: string): Coordinate | undefined {
    if (node !== this.#node) return this.#others.get(node)
    return this.#own.updates > 0 ? this.#own.coordinate : undefined
  }

  /**
   * Returns the estimated round-trip time between two members in milliseconds, or `undefined` if either coordinate is
   * unknown.
   */
  rttMs(a: string, b: string): number | undefined {
    const [from, to] = [this.of(a), this.of(b)]
    return from && to && 1000 * distance(from, to)
  }

  onEvent(event: LayerEvent): void {
    const layerEvent = event as ProbedEvent | SerfEvent
    if (layerEvent.type === 'probed') this.#onProbed(layerEvent)
    else if (layerEvent.type === 'reap') {
      this.#others.delete(layerEvent.member.node)
      this.#latencies.forget(layerEvent.member.node)
    }
  }

  start(): void {}
  onMessage(): void {}
  onTimer(): void {}

  #onProbed({ member, rttMs, payload }: ProbedEvent): void {
    if (payload.length === 0) return // the member has coordinates disabled
    const coordinate = this.#codec.decode(payload)
    if (coordinate === undefined || !isValidCoordinate(coordinate) || !(rttMs >= 0 && rttMs <= RTT_MAX_MS)) {
      this.#rejected++
      return
    }
    this.#own.update(coordinate, this.#latencies.filter(member.node, rttMs / 1000))
    this.#others.set(member.node, coordinate)
  }
}
