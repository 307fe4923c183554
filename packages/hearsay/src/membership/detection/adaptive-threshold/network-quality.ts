import { BoundedMap } from 'hearsay-common'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { ProbedEvent } from '../../../core/ports.ts'

/** The weight of a new sample in the moving averages of loss and jitter. The value is from RFC 3550, section 6.4.1. */
const GAIN = 1 / 16
/** The last round-trip time is kept for at most this many members. */
const MAX_MEMBERS = 1024

/** A membership layer's running totals: the probes sent, and the probes that got no direct ack. */
export interface ProbeCounters {
  readonly probes: number
  readonly missedPings: number
}

/**
 * Observes a node's direct probes, and keeps moving averages of their loss rate and round-trip jitter. Sends no
 * messages of its own.
 */
export class NetworkQuality implements Layer {
  readonly eventTypes: readonly string[] = ['probed']
  readonly #counters: ProbeCounters
  readonly #lastRttMs = new BoundedMap<string, number>(MAX_MEMBERS)
  #countedProbes = 0
  #countedMisses = 0
  #loss = 0
  #jitterMs = 0

  constructor(counters: ProbeCounters) {
    this.#counters = counters
  }

  /** The fraction of recent probes without a timely direct ack, from 0 to 1. */
  get loss(): number {
    for (; this.#countedProbes < this.#counters.probes; this.#countedProbes++) {
      const missed = this.#countedMisses < this.#counters.missedPings ? 1 : 0
      this.#countedMisses += missed
      this.#loss += GAIN * (missed - this.#loss)
    }
    return this.#loss
  }

  /** The mean difference between successive round-trip times to the same member, in milliseconds. */
  get jitterMs(): number {
    return this.#jitterMs
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {}

  onEvent(event: LayerEvent): void {
    if (event.type === 'probed') this.#onProbed(event as ProbedEvent)
  }

  #onProbed({ member, rttMs }: ProbedEvent): void {
    const lastRttMs = this.#lastRttMs.get(member.node)
    if (lastRttMs !== undefined) this.#jitterMs += GAIN * (Math.abs(rttMs - lastRttMs) - this.#jitterMs)
    this.#lastRttMs.set(member.node, rttMs)
  }
}
