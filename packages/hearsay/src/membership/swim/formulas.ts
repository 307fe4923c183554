import { ceilLog10, ceilLog2, ln, log10 } from 'hearsay-common'

/**
 * Returns the total number of packets in which a broadcast is sent: mult × ceil(log10(n + 1)). SWIM (section 4.1)
 * requires λ log n; the base and rounding are memberlist's.
 * @param n - The number of known members.
 */
export function retransmitLimit(mult: number, n: number): number {
  return mult * ceilLog10(n + 1)
}

/**
 * Returns the minimum suspicion timeout in milliseconds: mult × log10(n) × probe interval (Lifeguard, section IV-B). As
 * in memberlist, log10(n) is at least 1 and is truncated to three decimals.
 */
export function suspicionTimeoutMs(mult: number, n: number, probeIntervalMs: number): number {
  const scale = Math.max(1, log10(Math.max(1, n)))
  return (mult * Math.floor(scale * 1000) * probeIntervalMs) / 1000
}

/**
 * Returns the suspicion timeout in whole milliseconds, at least `minMs`. After c of k expected confirmations, the
 * timeout is max − (max − min) × ln(c + 1) / ln(k + 1) (Lifeguard, section IV-B).
 */
export function dynamicSuspicionMs(confirmations: number, k: number, minMs: number, maxMs: number): number {
  if (k < 1) return minMs
  const fraction = ln(confirmations + 1) / ln(k + 1)
  return Math.max(minMs, Math.floor(maxMs - fraction * (maxMs - minMs)))
}

/** Returns the number of confirmations that a suspicion expects: mult − 2, or 0 if the cluster is too small. */
export function expectedConfirmations(mult: number, n: number): number {
  const k = mult - 2
  return n - 2 < k ? 0 : Math.max(0, k)
}

/**
 * Returns the push-pull interval in milliseconds. Above 32 members, the interval grows by `intervalMs` each time the
 * cluster size doubles.
 */
export function pushPullIntervalMs(intervalMs: number, n: number): number {
  return n <= 32 ? intervalMs : intervalMs * (ceilLog2(n) - 5 + 1)
}
