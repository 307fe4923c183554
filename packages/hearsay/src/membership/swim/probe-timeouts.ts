import type { SwimOptions } from './options.ts'

/** RFC 6298's α, β and K. */
const RTT_GAIN = 1 / 8
const VARIATION_GAIN = 1 / 4
const VARIATIONS = 4
/**
 * A probe timeout is the smoothed round-trip time plus a margin. This is the minimum margin (RFC 6298's G), as a
 * fraction of `probeTimeoutMs`.
 */
const MIN_MARGIN_FRACTION = 0.1

/**
 * Computes a probe timeout for each member from measured round trips. The method is TCP's, without the backoff
 * (Jacobson and Karels, "Congestion Avoidance and Control", 1988; RFC 6298, section 2).
 */
export class ProbeTimeouts {
  readonly #options: Pick<SwimOptions, 'probeTimeoutMs' | 'probeIntervalMs'>
  readonly #estimates = new Map<string, { smoothedMs: number; variationMs: number }>()

  constructor(options: Pick<SwimOptions, 'probeTimeoutMs' | 'probeIntervalMs'>) {
    this.#options = options
  }

  /**
   * Returns a member's timeout in milliseconds, capped at the probe interval. Returns `undefined` if there are no
   * measurements for the member.
   */
  of(node: string): number | undefined {
    const estimate = this.#estimates.get(node)
    if (estimate === undefined) return undefined
    const { probeTimeoutMs, probeIntervalMs } = this.#options
    const marginMs = Math.max(MIN_MARGIN_FRACTION * probeTimeoutMs, VARIATIONS * estimate.variationMs)
    return Math.min(probeIntervalMs, estimate.smoothedMs + marginMs)
  }

  /** Records the round-trip time of a direct probe. */
  record(node: string, rttMs: number): void {
    const estimate = this.#estimates.get(node)
    if (estimate === undefined) {
      this.#estimates.set(node, { smoothedMs: rttMs, variationMs: rttMs / 2 })
      return
    }
    estimate.variationMs += VARIATION_GAIN * (Math.abs(estimate.smoothedMs - rttMs) - estimate.variationMs)
    estimate.smoothedMs += RTT_GAIN * (rttMs - estimate.smoothedMs)
  }

  /** Forgets each member for which `isKnown` returns false. */
  retain(isKnown: (node: string) => boolean): void {
    for (const node of this.#estimates.keys()) if (!isKnown(node)) this.#estimates.delete(node)
  }
}
