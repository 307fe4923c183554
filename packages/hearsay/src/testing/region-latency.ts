import { atLeast } from 'hearsay-common'
import { type Latency, latencySampler } from '../sim/network/latency.ts'
import { NETWORK_DEFAULTS } from '../sim/network/network.ts'

/** The one-way latency between two regions, in milliseconds: a constant, or a function of their names. */
export type RegionLatency = number | ((from: string, to: string) => number)

/**
 * Returns a latency model that adds the latency between the regions of two machines.
 * @throws {RangeError} If a latency is invalid.
 */
export function withRegionLatency(
  latency: Latency | undefined,
  between: RegionLatency,
  regionOf: (machine: number) => string | undefined,
): Latency {
  const sample = latencySampler(latency ?? NETWORK_DEFAULTS.latency, 'network.latency')
  const check = (ms: number): number => atLeast(ms, 0, 'regionLatencyMs')
  if (typeof between !== 'function') check(between)
  return (sender, receiver, random) => {
    const [from = '', to = ''] = [regionOf(sender), regionOf(receiver)]
    const ms = sample(sender, receiver, random)
    if (from === to || from === '' || to === '') return ms
    return ms + (typeof between === 'function' ? check(between(from, to)) : between)
  }
}
