import { HearsayError } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import type { Finding } from '../../transport/ports.ts'
import type { Catalog, CatalogView } from '../catalog/index.ts'
import { checkedPayload, describeError, type RequestContext, type RequestHandler, type RpcApi } from '../rpc/index.ts'
import type { Datacenter, FederationHandler, WanNode } from './api.ts'
import { Feed } from './feed.ts'
import { GatewayPool } from './gateway-pool.ts'
import { Mirror, type MirrorContext, type Timing } from './mirror.ts'
import { ScopeCache } from './scope-cache.ts'
import { ServingGuard } from './serving.ts'
import { BUILT_IN, type RequestHandlerOptions } from '../rpc/index.ts'
import { WanDirectory } from './wan-directory.ts'
import { CALL, DATACENTERS, GATEWAY_SERVICE, METHODS, OUTCOME, PULL, PULLED, type Scope } from './wire.ts'

const TICK_MS = 1000
/**
 * How long a poll from another node waits for this gateway to load the catalog. After a timeout, the polling node tries
 * another gateway.
 */
const SYNC_WAIT_MS = 2000
const MAX_WAIT_MS = 5000
const MAX_RESPONSE_BYTES = 15 * 1024 * 1024

/**
 * Connects this datacenter to the others. It serves the local catalog to other datacenters, and serves remote catalogs
 * to local members.
 */
export class Gateway {
  readonly pool: GatewayPool
  readonly mirrors: ScopeCache<Mirror>
  readonly #context: Context
  readonly #catalog: Catalog
  readonly #wan: WanNode
  readonly #handlers: ReadonlyMap<string, FederationHandler>
  readonly #mirrorContext: MirrorContext
  readonly #directory: WanDirectory
  readonly #guard: ServingGuard
  readonly #feeds: ScopeCache<Feed>
  /** The abort controllers of requests that are safe to retry. This gateway aborts these requests when it leaves. */
  readonly #interruptible = new Set<AbortController>()
  #removeHandlers: () => void = () => {}
  #isStopped = false

  constructor(
    context: Context,
    catalog: Catalog,
    wan: WanNode,
    timing: Timing,
    handlers: ReadonlyMap<string, FederationHandler>,
  ) {
    const { host } = context
    this.#context = context
    this.#catalog = catalog
    this.#wan = wan
    this.#handlers = handlers
    this.#directory = new WanDirectory(wan, catalog.view.datacenter)
    this.#guard = new ServingGuard(context, catalog, timing.expireAfterMs)
    this.#feeds = new ScopeCache(host)
    this.mirrors = new ScopeCache(host)
    this.pool = new GatewayPool(host, wan, (datacenter) => this.#directory.gatewaysOf(datacenter))
    this.#mirrorContext = { host, timing, pool: this.pool, witnessesOf: (name) => this.#replicated(name).witnesses }
  }

  start(lan: RpcApi): void {
    const wan = this.#wan
    lan.handle(METHODS.ping, () => {})
    lan.handle(METHODS.pull, (payload, { signal }) => this.#pull(payload, signal, false))
    lan.handle(METHODS.call, (payload, request) => this.#call(payload, request, false))
    lan.handle(METHODS.list, () => {
      const [local, ...remote] = this.datacenters() as [Datacenter, ...Datacenter[]]
      if (remote.length === 0) this.#directory.assertJoined()
      return DATACENTERS.encode([this.#directory.isJoined ? local : { ...local, state: 'syncing' }, ...remote])
    })
    const wanHandlers: Readonly<Record<string, RequestHandler>> = {
      [METHODS.ping]: () => {},
      [METHODS.pull]: (payload, { signal }) => this.#pull(payload, signal, true),
      [METHODS.call]: (payload, request) => this.#call(payload, request, true),
    }
    const options = { [BUILT_IN]: true } as RequestHandlerOptions
    const handles = Object.entries(wanHandlers).map(([method, handler]) => wan.handle(method, handler, options))
    this.#removeHandlers = () => handles.forEach((handle) => void handle.close())
    this.#tick()
  }

  stop(): void {
    this.#isStopped = true
    this.#removeHandlers()
    for (const controller of this.#interruptible) controller.abort()
    this.mirrors.close()
    this.#feeds.close()
  }

  datacenters(): Datacenter[] {
    const name = this.#catalog.view.datacenter
    const remote = (this.#isStopped ? [] : this.#directory.remote()).map((other): Datacenter => {
      const { state, ageMs, rttMs } = this.#replicated(other)
      return { name: other, isLocal: false, state, ageMs, rttMs, gateways: this.#directory.live(other) }
    })
    remote.sort((a, b) => (a.rttMs ?? Number.MAX_VALUE) - (b.rttMs ?? Number.MAX_VALUE) || (a.name < b.name ? -1 : 1))
    return [
      { name, isLocal: true, state: 'current', ageMs: 0, rttMs: 0, gateways: this.#directory.live(name) },
      ...remote,
    ]
  }

  findings(): Finding[] {
    const [local, ...remote] = this.datacenters() as [Datacenter, ...Datacenter[]]
    const findings = remote.flatMap(({ name, state, ageMs }): Finding[] => {
      const { error } = this.#replicated(name)
      if (state === 'current' || (state === 'syncing' && error === undefined)) return []
      const since = ageMs === undefined ? 'never arrived' : `are ${state} (${Math.round(ageMs / 1000)} s old)`
      const message = `the services of datacenter "${name}" ${since}: ${error?.message ?? 'its gateways are slow'}`
      const advice =
        'check its gateways and the WAN link; if it is gone for good, remove its gateways from the WAN pool'
      return [{ code: 'ERR_UNREACHABLE', message, advice }]
    })
    for (const finding of this.#wan.findings())
      if (finding.code === 'ERR_NO_SEED') findings.push({ ...finding, message: `WAN pool: ${finding.message}` })
    const own = this.#catalog.view.instances(GATEWAY_SERVICE).map(({ meta }) => meta['wan'])
    const foreign = local.gateways.filter((name) => !own.includes(name))
    if (foreign.length === 0 || !this.#catalog.isReady) return findings
    const message = `gateways of datacenter "${local.name}" are not in this LAN pool: ${foreign.join(', ')}`
    const advice = 'give each LAN pool its own datacenter name, or join these gateways to this pool'
    return [...findings, { code: 'ERR_DATACENTER_CONFLICT', message, advice }]
  }

  #tick(): void {
    if (this.#isStopped) return
    const { host } = this.#context
    host.schedule(TICK_MS, () => this.#tick())
    // Both are repeated, because the application can replace the tags and deregister the service.
    const { datacenter } = this.#catalog.view
    if (!this.#catalog.view.instancesOn(this.#context.node.name).some(({ id }) => id === GATEWAY_SERVICE))
      this.#catalog.register({ name: GATEWAY_SERVICE, meta: { wan: this.#wan.name } })
    this.#directory.announce()
    this.#guard.update(this.#directory.live(datacenter))
    for (const name of this.#directory.remote()) {
      if (this.#replicated(name).isUsable || !this.#directory.forgetIfGone(name)) continue
      this.mirrors.delete({ datacenter: name, service: '', isReplicated: true })
    }
    this.#feeds.sweep()
    for (const mirror of this.mirrors.sweep()) mirror.expire()
  }

  #mirror(scope: Scope): Mirror {
    return this.mirrors.get(scope, () => new Mirror(this.#mirrorContext, scope))
  }

  #replicated(datacenter: string): Mirror {
    return this.#mirror({ datacenter, service: '', isReplicated: true })
  }

  /** Returns whether a request is for this datacenter. Throws if a WAN request asks for a different datacenter. */
  #isLocal(datacenter: string, isFromWan: boolean): boolean {
    if (this.#isStopped) throw new HearsayError('ERR_UNAVAILABLE', `gateway ${this.#context.node.name} is stopping`)
    if (datacenter === this.#catalog.view.datacenter) return true
    if (isFromWan) throw new HearsayError('ERR_UNAVAILABLE', `${this.#wan.name} is not a gateway of "${datacenter}"`)
    this.#directory.assertKnown(datacenter)
    return false
  }

  /**
   * Returns the mirror for `scope`, a part of another datacenter's catalog. Each datacenter's replicated services share
   * one mirror.
   */
  #mirrorFor(scope: Scope): Mirror {
    const replicated = this.#replicated(scope.datacenter)
    const isCovered = replicated.isUsable && replicated.table.instances(scope.service).length > 0
    return scope.isReplicated || isCovered ? replicated : this.#mirror(scope)
  }

  #feed(scope: Scope, view: CatalogView): Feed {
    const create = (): Feed => new Feed(this.#context.host, view, scope)
    if (this.#feeds.get(scope, create).view !== view) this.#feeds.delete(scope)
    return this.#feeds.get(scope, create)
  }

  #pull(payload: Uint8Array, callerSignal: AbortSignal, isFromWan: boolean): Promise<Uint8Array> {
    const { host, timing } = this.#mirrorContext
    const { scope, cursor, waitMs, witnesses, ageMs: callerAgeMs = Infinity } = PULL.decode(payload)
    const receivedAt = host.elapsed()
    const remaining = (ms: number): number => receivedAt + ms - host.elapsed()
    return this.#interruptibly(callerSignal, async (signal) => {
      // The source is chosen again after each wait, because a service can stop being replicated.
      for (;;) {
        const mirror = this.#isLocal(scope.datacenter, isFromWan) ? undefined : this.#mirrorFor(scope)
        signal.throwIfAborted()
        if (mirror === undefined) this.#guard.check(witnesses)
        else if (!mirror.isUsable) {
          if (mirror.hasFailed || remaining(SYNC_WAIT_MS) <= 0) throw noCopy(mirror)
          await mirror.polled.next({ timeoutMs: remaining(SYNC_WAIT_MS), signal })
          continue
        }
        const feed = this.#feed(scope, mirror?.table ?? this.#catalog.view)
        const ageMs = mirror?.ageMs ?? 0
        if (ageMs > Math.max(timing.staleAfterMs, callerAgeMs - timing.waitMs) && feed.resets(cursor))
          throw new HearsayError('ERR_UNAVAILABLE', `the gateways have lost contact with "${scope.datacenter}"`)
        const chunk = feed.read(cursor)
        const leftMs = remaining(Math.min(waitMs, MAX_WAIT_MS))
        if (chunk.isReset || chunk.entries.length > 0 || leftMs <= 0) {
          const own = isFromWan && scope.service === '' ? this.#guard.witnesses : undefined
          return PULLED.encode({ ...chunk, ageMs, heldMs: -remaining(0), witnesses: own })
        }
        await feed.changed.next({ timeoutMs: leftMs, signal })
      }
    })
  }

  #call(bytes: Uint8Array, { from, signal: callerSignal }: RequestContext, isFromWan: boolean): Promise<Uint8Array> {
    const call = CALL.decode(bytes)
    const { datacenter, method, idempotent, timeoutMs } = call
    const run = async (signal: AbortSignal): Promise<Uint8Array> => {
      if (!this.#isLocal(datacenter, isFromWan)) {
        const forwarded = CALL.encode({ ...call, witnesses: this.#replicated(datacenter).witnesses })
        return (await this.pool.call(datacenter, METHODS.call, forwarded, { timeoutMs, idempotent, signal })).payload
      }
      this.#guard.check(call.witnesses)
      const gateway = this.#wan.name
      const handler = this.#handlers.get(method)
      if (handler === undefined)
        throw new HearsayError('ERR_NO_HANDLER', `${gateway} has no federation handler for "${method.slice(0, 128)}"`)
      const caller = isFromWan ? this.#directory.datacenterOf(from) : datacenter
      try {
        const payload = checkedPayload(
          (await handler(call.payload, { from, datacenter: caller, signal })) ?? '',
          'response',
        )
        if (payload.length > MAX_RESPONSE_BYTES)
          throw new HearsayError('ERR_TOO_LARGE', `the response exceeds the limit of ${MAX_RESPONSE_BYTES} bytes`)
        return OUTCOME.encode({ gateway, payload })
      } catch (error) {
        return OUTCOME.encode({ gateway, payload: new Uint8Array(), error: describeError(error) })
      }
    }
    return idempotent ? this.#interruptibly(callerSignal, run) : run(callerSignal)
  }

  async #interruptibly<T>(callerSignal: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const controller = new AbortController()
    callerSignal.addEventListener('abort', () => controller.abort())
    this.#interruptible.add(controller)
    try {
      const result = await run(controller.signal)
      if (!controller.signal.aborted) return result
    } catch (error) {
      if (!controller.signal.aborted) throw error
    } finally {
      this.#interruptible.delete(controller)
    }
    throw new HearsayError('ERR_MEMBER_LOST', `gateway ${this.#context.node.name} is stopping`)
  }
}

function noCopy({ hasFailed, error, state, table }: Mirror): HearsayError {
  const code = error?.code === 'ERR_BUSY' ? error.code : hasFailed ? 'ERR_UNAVAILABLE' : 'ERR_NOT_CAUGHT_UP'
  return new HearsayError(code, error?.message ?? `the copy of datacenter "${table.datacenter}" is ${state}`)
}
