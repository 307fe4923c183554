import type { CatalogNode, ServiceInstance } from 'hearsay/plugins'

/** A DNS lookup that the local catalog cannot answer. It has either a `service` or a `node`, in lowercase. */
export interface RemoteRequest {
  /**
   * The datacenter to ask. Undefined for a failover lookup, which happens when the query names no datacenter and no
   * healthy local instance matches.
   */
  readonly datacenter: string | undefined
  readonly service?: string
  readonly node?: string
  /** The tags that the instances must have: none or one. */
  readonly tags: readonly string[]
  /** `true` to omit instances whose health status is `warning`. */
  readonly passing: true | undefined
}

/** The part of another datacenter's catalog that answers a {@link RemoteRequest}. It may include more than was asked. */
export interface RemoteResult {
  /**
   * The instances of the service. The resolver caches DNS records by array identity, so reuse the same array until the
   * instances change.
   */
  readonly instances?: readonly ServiceInstance[]
  readonly nodes?: readonly CatalogNode[]
}

/**
 * Looks up a name in other datacenters. If the result is empty, the DNS answer is NXDOMAIN. If the promise rejects or
 * takes more than 2 seconds, the answer is SERVFAIL. The signal aborts at the 2-second limit.
 *
 * @returns Undefined to decline the lookup. The DNS answer is then SERVFAIL if the query named a datacenter, as in
 *   Consul, and NXDOMAIN otherwise.
 */
export type RemoteLookup = (request: RemoteRequest, signal: AbortSignal) => Promise<RemoteResult> | undefined
