import type { Host } from '../../host/host.ts'
import type { LeaveOptions } from '../../node/leave.ts'
import type { OpenRing, Ring, RingApi } from '../ring/index.ts'

/**
 * The maximum number of requests that may wait at a key's owner. Beyond this limit, each caller loads the value itself.
 */
const MAX_WAITING = 10_000

/**
 * A request to a key's owner. A request with `maxAgeMs` asks for a value that is no older than `maxAgeMs`. A request
 * with `lease` releases that lease and carries the loaded value, if any.
 */
type LeaseRequest = { readonly maxAgeMs: number } | { readonly lease: number; readonly bytes: Uint8Array | undefined }

/**
 * The response to a lease request. It contains a value from another member, or a lease that lets the caller load the
 * value. If both are absent, the caller loads the value without a lease.
 */
export interface Grant {
  readonly bytes?: Uint8Array
  /**
   * An upper bound on the value's age when the lease was requested, in milliseconds. The age counts from the start of
   * loading.
   */
  readonly ageMs?: number
  readonly lease?: number
}

interface Waiter {
  readonly arrivedAt: number
  readonly notBefore: number
  readonly resolve: (grant: Grant) => void
}

interface Lease {
  readonly id: number
  readonly grantedAt: number
  readonly waiters: Waiter[]
  readonly cancelExpiry: () => void
}

/**
 * Combines concurrent loads of a key across the cluster (Nishtala et al., *Scaling Memcache at Facebook*, 2013). The
 * key's owner on the hash ring gives one member a lease to load the value. The owner then passes the value to the other
 * members that asked. The value may be stale, so each of those members checks it against the invalidations applied
 * locally.
 */
export class Leases {
  readonly #host: Host
  readonly #timeoutMs: number
  readonly #ring: Ring<LeaseRequest, Grant>
  readonly #granted = new Map<string, Lease>()
  #waiting = 0

  constructor(host: Host, rings: RingApi, name: string, timeoutMs: number) {
    this.#host = host
    this.#timeoutMs = timeoutMs
    this.#ring = rings.ring<LeaseRequest, Grant>(`cache:${name}`, {
      handle: (key, request) => this.#handle(key, request),
      concurrent: true, // a request waits for the one that releases the lease
    })
    // A handoff waits for a key's running requests, and would hold up the request that they are waiting for.
    this.#ring.on('change', ({ members }) =>
      this.#dismiss((key) => members.length === 0 || !this.#ring.owner(key).self),
    )
  }

  /**
   * Asks the key's owner for the value or for a lease. The value must come from a load that started after `since`.
   * Returns an empty grant if the request fails.
   */
  async acquire(key: string, since: number): Promise<Grant> {
    return this.#request(key, { maxAgeMs: this.#host.elapsed() - since })
  }

  release(key: string, lease: number, bytes: Uint8Array | undefined): void {
    void this.#request(key, { lease, bytes })
  }

  async close(options: LeaveOptions): Promise<void> {
    this.#dismiss(() => true)
    await this.#ring.drain(options).finally(() => (this.#ring as OpenRing).stop())
  }

  async #request(key: string, request: LeaseRequest): Promise<Grant> {
    try {
      return { ...(await this.#ring.request(key, request, { timeoutMs: this.#timeoutMs })) }
    } catch {
      return {}
    }
  }

  #handle(key: string, request: LeaseRequest): Grant | Promise<Grant> {
    const lease = this.#granted.get(key)
    if ('lease' in request) {
      if (lease?.id === request.lease) this.#end(key, lease, request.bytes)
      return {}
    }
    if (this.#waiting + this.#granted.size >= MAX_WAITING) return {}
    if (lease === undefined) return this.#grant(key, [])
    const arrivedAt = this.#host.elapsed()
    this.#waiting++
    return new Promise<Grant>((resolve) => {
      lease.waiters.push({ arrivedAt, notBefore: arrivedAt - request.maxAgeMs, resolve })
    }).finally(() => this.#waiting--)
  }

  #grant(key: string, waiters: Waiter[]): Grant {
    const cancelExpiry = this.#host.schedule(this.#timeoutMs, () =>
      this.#end(key, this.#granted.get(key) as Lease, undefined),
    )
    const id = this.#host.random()
    this.#granted.set(key, { id, grantedAt: this.#host.elapsed(), waiters, cancelExpiry })
    return { lease: id }
  }

  /**
   * Ends a lease, and answers the waiting requests. Requests that need a value newer than this lease keep waiting,
   * except for the first one, which gets the next lease.
   */
  #end(key: string, { grantedAt, waiters, cancelExpiry }: Lease, bytes: Uint8Array | undefined): void {
    cancelExpiry()
    this.#granted.delete(key)
    const rest: Waiter[] = []
    for (const waiter of waiters) {
      if (bytes === undefined) waiter.resolve({})
      else if (grantedAt > waiter.notBefore) waiter.resolve({ bytes, ageMs: Math.max(0, waiter.arrivedAt - grantedAt) })
      else rest.push(waiter)
    }
    const next = rest.shift()
    if (next !== undefined) next.resolve(this.#grant(key, rest))
  }

  #dismiss(matches: (key: string) => boolean): void {
    for (const [key, lease] of this.#granted) if (matches(key)) this.#end(key, lease, undefined)
  }
}
