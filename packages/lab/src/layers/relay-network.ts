import type { Message, Protocol } from 'hearsay/core'
import type { Latency, NetworkOptions } from 'hearsay/unstable'
import { LayerCluster, type MountLayers } from './layer-cluster.ts'
import { relayBytes } from './relay-bytes.ts'

/** A timeout that is too long to ever fire in a simulation, in milliseconds. */
export const LONG_TIMEOUT_MS = 3_600_000

/** Options for {@link relayNetwork}. */
export interface RelayNetworkOptions {
  readonly seed: number
  readonly nodes: number
  readonly latency: Latency
  readonly bandwidth?: NetworkOptions['bandwidth']
  /** Reports the size of each message. A message with several recipients is reported only once. */
  readonly onSize?: (message: Message, bytes: number) => void
}

/**
 * Creates a cluster that models Bitcoin's persistent connections. Every message takes the one-way latency, whatever its
 * size, and no message is lost.
 */
export function relayNetwork<L>(
  { seed, nodes, latency, bandwidth, onSize }: RelayNetworkOptions,
  mount: MountLayers<L>,
): LayerCluster<L> {
  const sizeOf = (message: Message, protocol: Protocol): number => {
    const bytes = relayBytes(message, protocol)
    onSize?.(message, bytes)
    return bytes
  }
  const network = { latency, ...(bandwidth && { bandwidth }), streamTimeoutMs: LONG_TIMEOUT_MS }
  return new LayerCluster({ seed, nodes, trace: 'off', sizeOf, packetBudget: Number.MAX_SAFE_INTEGER, network }, mount)
}
