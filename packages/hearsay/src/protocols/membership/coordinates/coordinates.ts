import type { Env } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Membership, ProbeAnswers, ProbedEvent } from '../../../core/ports.ts'
import type { SerfEvent } from '../serf/events.ts'
import { type Coordinate, distance, isSound } from './coordinate.ts'
import { LatencyFilter } from './latency-filter.ts'
import { Vivaldi } from './vivaldi.ts'

/** Longer round trips do not count, ms (Serf). */
const RTT_MAX_MS = 10_000

/** How coordinates travel in the answers to probes. */
export interface CoordinateCodec {
  encode(coordinate: Coordinate): Uint8Array
  /** Undefined for what is none. */
  decode(payload: Uint8Array): Coordinate | undefined
}

/**
 * Where this node and those whom it has probed are, for estimates of round trips that nobody has measured. It learns from
 * probes that are sent anyway, and sends nothing itself: its coordinate goes with the answers to those of others.
 */
export class Coordinates implements Layer {
  readonly #node: string
  readonly #codec: CoordinateCodec
  readonly #own: Vivaldi
  readonly #latencies = new LatencyFilter()
  readonly #others = new Map<string, Coordinate>()
  #refused = 0

  constructor(env: Env, membership: Pick<Membership, 'node'> & ProbeAnswers, codec: CoordinateCodec) {
    this.#node = membership.node
    this.#codec = codec
    this.#own = new Vivaldi(() => env.random())
    membership.provideAnswer(() => codec.encode(this.#own.coordinate))
  }

  /** Answers that had something else than a coordinate that can be used. */
  get refused(): number {
    return this.#refused
  }

  /** How often this node's place had to be begun anew. */
  get resets(): number {
    return this.#own.resets
  }

  /** Where a member was when this node has probed it last; where this node is, once it has measured anything. */
  of(node: string): Coordinate | undefined {
    if (node !== this.#node) return this.#others.get(node)
    return this.#own.updates > 0 ? this.#own.coordinate : undefined
  }

  /** The estimated round trip between two members, ms; undefined if one of them is not known. */
  rttMs(a: string, b: string): number | undefined {
    const [from, to] = [this.of(a), this.of(b)]
    return from && to && 1000 * distance(from, to)
  }

  onEvent(event: Event): void {
    const fact = event as ProbedEvent | SerfEvent
    if (fact.type === 'probed') this.#onProbed(fact)
    else if (fact.type === 'reap') {
      this.#others.delete(fact.member.node)
      this.#latencies.forget(fact.member.node)
    }
  }

  start(): void {}
  onMessage(): void {}
  onTimer(): void {}

  #onProbed({ member, rttMs, payload }: ProbedEvent): void {
    if (payload.length === 0) return // a member without coordinates
    const coordinate = this.#codec.decode(payload)
    if (coordinate === undefined || !isSound(coordinate) || !(rttMs >= 0 && rttMs <= RTT_MAX_MS)) {
      this.#refused++
      return
    }
    this.#own.update(coordinate, this.#latencies.filter(member.node, rttMs / 1000))
    this.#others.set(member.node, coordinate)
  }
}
