import type { Message } from 'hearsay/protocols'
import { type Latency, type NetworkOptions, Simulation } from 'hearsay/sim'
import { relayBytes } from './relay-bytes.ts'

/** A timeout for responses and streams that is long enough never to fire, in milliseconds. */
export const LONG_TIMEOUT_MS = 3_600_000

/** Options for {@link relayNetwork}. */
export interface RelayNetworkOptions {
  readonly seed: number
  readonly latency: Latency
  readonly bandwidth?: NetworkOptions['bandwidth']
  /** Called with each message and its size, once regardless of the number of recipients. */
  readonly onSize?: (message: Message, bytes: number) => void
}

/**
 * Creates a simulation in which every message, whatever its size, arrives after one one-way latency and is never lost.
 * This models Bitcoin's persistent connections, which need no handshake.
 */
export function relayNetwork({ seed, latency, bandwidth, onSize }: RelayNetworkOptions): Simulation {
  const sizeOf = (message: Message): number => {
    const bytes = relayBytes(message)
    onSize?.(message, bytes)
    return bytes
  }
  const network = { latency, ...(bandwidth && { bandwidth }), streamTimeoutMs: LONG_TIMEOUT_MS }
  return new Simulation({ seed, trace: 'off', sizeOf, packetBudget: Number.MAX_SAFE_INTEGER, network })
}
