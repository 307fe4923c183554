import { HearsayError, KeyedListeners } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import type { Catalog, ServiceInstance } from '../catalog/index.ts'
import type { RpcApi } from '../rpc/index.ts'
import type { Datacenter } from './api.ts'
import { GatewayPool } from './gateway-pool.ts'
import { Mirror, type MirrorContext, type Timing } from './mirror.ts'
import { ScopeCache } from './scope-cache.ts'
import { DATACENTERS, GATEWAY_PREFIX, GATEWAY_SERVICE, MAX_DATACENTERS, METHODS, type Scope } from './wire.ts'

const TICK_MS = 1000
/** The maximum age of the cached list of datacenters. An older list is refreshed on its next use. */
const LIST_INTERVAL_MS = 2000
const MAX_LIST_AGE_MS = 15_000

/** Caches the catalogs of other datacenters, and fetches them through the local gateways. */
export class RemoteCatalogs {
  readonly pool: GatewayPool
  readonly mirrors: ScopeCache<Mirror>
  /** The error from the last attempt to list the datacenters, if that attempt failed. */
  listError: HearsayError | undefined
  /** Whether the gateway's list of datacenters may still be incomplete. */
  isListPartial = false
  readonly #context: Context
  readonly #catalog: Catalog
  readonly #mirrorContext: MirrorContext
  /** The change listeners, by lowercase service name. The key `''` stands for all replicated services. */
  readonly #listeners = new KeyedListeners<string>()
  #known: readonly (Datacenter & { readonly listedAt: number })[] = []
  #attemptedAt = -Infinity
  #isListing = false
  #stopTicks: (() => void) | undefined

  constructor(context: Context, catalog: Catalog, rpc: RpcApi, timing: Timing) {
    const { host, node } = context
    this.#context = context
    this.#catalog = catalog
    this.mirrors = new ScopeCache(host)
    this.pool = new GatewayPool(host, { ...rpc, name: node.name }, (datacenter) => this.#gateways(datacenter))
    this.#mirrorContext = { host, timing, pool: this.pool, onChange: ({ service }) => this.#listeners.notify(service) }
  }

  /**
   * Returns a local copy of part of a remote catalog. The copy stays up to date while it is in use.
   * @throws {HearsayError} `ERR_BUSY`
   */
  mirror(scope: Scope): Mirror {
    this.#startTicks()
    return this.mirrors.get(scope, () => new Mirror(this.#mirrorContext, scope))
  }

  /**
   * Calls `listener` when `service` may have changed in any datacenter, and also once a second. Returns a function that
   * removes the listener.
   */
  subscribe(service: string, listener: () => void): () => void {
    this.#startTicks()
    return this.#listeners.add(service, listener)
  }

  /** Asks a gateway for the datacenters. */
  async list(timeoutMs: number, signal?: AbortSignal): Promise<readonly Datacenter[]> {
    const { view, isReady } = this.#catalog
    const name = view.datacenter
    if (isReady && this.#listedGateways().length === 0)
      return [{ name, isLocal: true, state: 'current', ageMs: 0, rttMs: 0, gateways: [] }]
    const { payload } = await this.pool.call(name, METHODS.list, new Uint8Array(), {
      timeoutMs,
      signal,
      idempotent: true,
    })
    return DATACENTERS.decode(payload)
  }

  /** Returns the remote datacenters, nearest first, or undefined while the list is being fetched. */
  known(): readonly Datacenter[] | undefined {
    const ageMs = this.#context.host.now() - this.#attemptedAt
    if (ageMs >= LIST_INTERVAL_MS && !this.#isListing) void this.#refresh()
    return ageMs < MAX_LIST_AGE_MS ? this.#known : undefined
  }

  close(): void {
    this.#listeners.notifyAll()
    this.#stopTicks?.()
    this.mirrors.close()
  }

  async #refresh(): Promise<void> {
    const { host } = this.#context
    this.#isListing = true
    try {
      const [local, ...others] = await this.list(10_000)
      this.isListPartial = local?.state === 'syncing'
      const listed = others.map((datacenter) => ({ ...datacenter, listedAt: host.now() }))
      // A gateway that has restarted, or has left, does not list datacenters that still exist.
      const oldest = host.now() - this.#mirrorContext.timing.expireAfterMs - LIST_INTERVAL_MS
      const names = new Set(listed.map(({ name }) => name))
      this.#known = [...listed, ...this.#known.filter(({ name, listedAt }) => !names.has(name) && listedAt > oldest)]
      this.#known = this.#known.slice(0, MAX_DATACENTERS)
      this.listError = undefined
    } catch (error) {
      this.listError = error as HearsayError
    }
    this.#isListing = false
    this.#attemptedAt = host.now()
    this.#listeners.notifyAll()
  }

  #gateways(datacenter: string): string[] {
    const { view, isReady } = this.#catalog
    const gateways = this.#listedGateways()
    if (gateways.length > 0) return gateways.filter(({ status }) => status !== 'critical').map(({ node }) => node.name)
    if (!isReady) throw new HearsayError('ERR_NOT_CAUGHT_UP', 'this node does not have the catalog yet')
    const message = `datacenter "${datacenter}" is unknown, because "${view.datacenter}" has no gateway`
    throw new HearsayError('ERR_NO_SUCH_DATACENTER', message)
  }

  /**
   * Returns the gateways in the catalog. In strict mode, a gateway also needs a certified name with the gateway prefix,
   * because any member can register the gateway service.
   */
  #listedGateways(): readonly ServiceInstance[] {
    const listed = this.#catalog.view.instances(GATEWAY_SERVICE)
    const isCertified = (name: string): boolean => name.startsWith(GATEWAY_PREFIX) && !!this.#context.node.member(name)
    return this.#context.trust === undefined ? listed : listed.filter(({ node }) => isCertified(node.name))
  }

  #startTicks(): void {
    const { host, node } = this.#context
    if (this.#stopTicks !== undefined || node.isClosed) return
    const unsubscribe = this.#catalog.view.subscribe((resources) => {
      for (const resource of resources) if (resource.startsWith('service:')) this.#listeners.notify(resource.slice(8))
    })
    const tick = (): void => {
      cancel = host.schedule(TICK_MS, tick)
      this.#listeners.notifyAll()
      for (const mirror of this.mirrors.sweep()) mirror.expire()
      if (this.mirrors.size === 0 && this.#listeners.size === 0) this.#stopTicks?.()
    }
    let cancel = host.schedule(TICK_MS, tick)
    this.#stopTicks = () => {
      this.#stopTicks = undefined
      cancel()
      unsubscribe()
    }
  }
}
