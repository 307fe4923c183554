import type { PeerId } from '../../../../core/env.ts'

/** The replicas in other regions. Traffic to them is slow and expensive. */
export interface RemoteRegions {
  /** All known live replicas in other regions. */
  readonly remotePeers: readonly PeerId[]
  /**
   * One replica in each remote region. Each gateway receives this node's writes and forwards them to the rest of the
   * gateway's region.
   */
  readonly gateways: readonly PeerId[]
  /** Whether this node is its region's coordinator. The coordinator regularly syncs with other regions. */
  readonly isCoordinator: boolean
  /** Returns a peer's region, or undefined if the peer is in this node's region. */
  remoteRegionOf(peer: PeerId): string | undefined
}

/** A cluster with a single region. */
export const NO_REGIONS: RemoteRegions = {
  remotePeers: [],
  gateways: [],
  isCoordinator: false,
  remoteRegionOf: () => undefined,
}
