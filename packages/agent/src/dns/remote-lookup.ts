import type { ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode } from 'hearsay/unstable/admin'

/** A DNS lookup that the local catalog cannot answer. Either `service` or `node` is set. The name is lowercase. */
export interface RemoteRequest {
  /**
   * The datacenter to ask, or undefined for a failover lookup. Failover happens when a query has no healthy local match
   * and does not specify a datacenter.
   */
  readonly datacenter: string | undefined
  readonly service?: string
  readonly node?: string
  /** The required tag as a one-element list, or an empty list if no tag is required. */
  readonly tags: readonly string[]
  /** `true` to omit instances whose health status is `warning`. */
  readonly passing: true | undefined
}

/**
 * The answer to a {@link RemoteRequest}: an excerpt of another datacenter's catalog. The excerpt can include more than
 * was requested.
 */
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
 * @returns Undefined to decline the lookup. If the query named a datacenter, a declined lookup gets SERVFAIL, as in
 *   Consul. Otherwise it gets NXDOMAIN.
 */
export type RemoteLookup = (request: RemoteRequest, signal: AbortSignal) => Promise<RemoteResult> | undefined
