import { AdaptiveThreshold } from '../../adaptive-threshold/adaptive-threshold.ts'
import { NetworkQuality, type ProbeCounters } from '../../adaptive-threshold/network-quality.ts'
import type { AdaptiveLevel } from '../heartbeats/options.ts'
import { type AccrualOptions, adaptiveSettings } from './options.ts'

/** An adaptive threshold doubles when the probe loss rate reaches this value. */
const DOUBLING_LOSS = 0.2

/** The membership layer's measurements that affect the threshold. */
export interface ProbeMeasurements {
  readonly health: number
  readonly counters: ProbeCounters
}

/**
 * The φ threshold at which this node suspects a member. The threshold is multiplied by (1 + local health score), so an
 * unhealthy node is slower to suspect others (Lifeguard, section IV-A).
 *
 * With the `adaptive` option, the base value comes from an {@link AdaptiveThreshold}. A poor network can at most double
 * the base value.
 */
export class AccrualLevel implements AdaptiveLevel {
  /**
   * The layer that measures network quality. Undefined unless the threshold is adaptive. In the protocol stack, put
   * this layer above the membership layer.
   */
  readonly network: NetworkQuality | undefined
  readonly #options: AccrualOptions
  readonly #membership: ProbeMeasurements
  readonly #adaptive: AdaptiveThreshold | undefined
  readonly #max: number
  #falseAlarms = 0

  constructor(options: AccrualOptions, membership: ProbeMeasurements) {
    const settings = adaptiveSettings(options)
    this.#options = options
    this.#membership = membership
    this.#adaptive = settings && new AdaptiveThreshold(settings)
    this.#max = settings?.max ?? options.threshold
    this.network = settings && new NetworkQuality(membership.counters)
  }

  get value(): number {
    const { threshold, intervalMs } = this.#options
    const { loss = 0, jitterMs = 0 } = this.network ?? {}
    const networkFactor = 1 + Math.min(1, loss / DOUBLING_LOSS + jitterMs / intervalMs)
    return Math.min(this.#max, (this.#adaptive?.value ?? threshold) * networkFactor) * (1 + this.#membership.health)
  }

  /** The number of suspected members whose heartbeats resumed. */
  get falseAlarms(): number {
    return this.#falseAlarms
  }

  observe(ms: number): void {
    this.#adaptive?.observe(ms)
  }

  onFalseAlarm(): void {
    this.#falseAlarms++
    this.#adaptive?.onFalseAlarm()
  }

  onConfirmedFailure(): void {
    this.#adaptive?.onConfirmedFailure()
  }
}
