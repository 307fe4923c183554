import { badOption, checkName, checkOptions, checkText, HearsayError, SIGNAL, WAIT_RULES } from 'hearsay-common'
import { BoundedStream, Waiters } from 'hearsay-common/io'
import type { Plugin } from '../../node/plugin.ts'
import { CODEC } from '../../plugin-api/codec.ts'
import type { Context } from '../../plugin-api/context.ts'
import { type Catalog, catalog as catalogPlugin, type ServiceInstance } from '../catalog/index.ts'
import { openHandler, resolveCallCodec, RemoteError, rpc } from '../rpc/index.ts'
import type {
  DatacenterImport,
  Federation,
  FederationApi,
  FederationHandler,
  FederationOptions,
  FederationStats,
} from './api.ts'
import { lookUp } from './failover.ts'
import { GATEWAY_PREFIX } from './wire.ts'
import { Gateway } from './gateway.ts'
import type { Mirror } from './mirror.ts'
import { checkDatacenter, checkQuery, timeoutOf, timingOf } from './options.ts'
import { RemoteCatalogs } from './remote-catalogs.ts'
import { CALL, METHODS, OUTCOME } from './wire.ts'

export type * from './api.ts'

const MAX_REQUEST_BYTES = 1024 * 1024

/**
 * Connects the catalogs of several datacenters. The plugin adds `node.federation`, and installs the catalog plugin.
 * Install the federation plugin on every member that looks up services in other datacenters. A member with the `wan`
 * option is a gateway.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const wan = await createNode({ name: 'gateway-1.paris', profile: 'wan', label: 'wan', bind: '127.0.0.1:8302' })
 * const node = await createNode({ plugins: [catalog({ datacenter: 'paris' }), federation({ wan })] })
 * await wan.ready()
 * const { datacenter, instances } = await node.federation.discover('orders')
 */
export function federation(
  options: FederationOptions = {},
): Plugin<FederationApi, never, { readonly federation: FederationStats }> {
  const timing = timingOf(options)
  const { wan } = options
  return {
    name: 'federation',
    setup(context) {
      if (wan !== undefined && context.trust !== undefined && !context.node.name.startsWith(GATEWAY_PREFIX)) {
        const advice = `certify the name "${GATEWAY_PREFIX}${context.node.name}" and set it as "name", or remove "wan"`
        throw badOption(
          `in strict mode, members trust only gateways whose name begins with "${GATEWAY_PREFIX}": ${advice}`,
        )
      }
      const { catalog } = context.use(catalogPlugin())
      const lan = context.use(rpc())
      const handlers = new Map<string, FederationHandler>()
      const remote = new RemoteCatalogs(context, catalog, lan, timing)
      const gateway = wan && new Gateway(context, catalog, wan, timing, handlers)
      context.hook('start', () => gateway?.start(lan))
      context.hook('leave', () => gateway?.stop())
      context.hook('closing', () => gateway?.stop())
      context.hook('close', () => remote.close())
      context.diagnose(() => gateway?.findings() ?? [])
      context.stats(() => ({
        federation: {
          copies: remote.mirrors.size + (gateway?.mirrors.size ?? 0),
          pending: remote.pool.pending + (gateway?.pool.pending ?? 0),
          gatewayFailures: remote.pool.failures + (gateway?.pool.failures ?? 0),
          datacenters: gateway?.datacenters() ?? [],
        },
      }))
      return { federation: { ...lookups(context, catalog, remote), ...requests(context, remote, handlers) } }
    },
  }
}

function lookups(context: Context, catalog: Catalog, remote: RemoteCatalogs): Omit<Federation, 'request' | 'handle'> {
  const { host, node } = context
  const servicesOf = new WeakMap<object, { index: number; services: Map<string, readonly ServiceInstance[]> }>()
  const none = new Map<string, readonly ServiceInstance[]>()

  /**
   * Yields the result of `read` each time it changes. Two results are considered equal if `identify` returns the same
   * items for both.
   */
  function follow<T>(
    service: string,
    signal: AbortSignal | undefined,
    read: () => T | undefined,
    identify: (value: T) => readonly unknown[],
  ): AsyncIterableIterator<T> {
    context.assertOpen()
    let last: readonly unknown[] | undefined
    const update = (): void => {
      if (node.isClosed) return stream.end()
      const value = read()
      if (value === undefined) return
      const items = identify(value)
      if (items.length !== last?.length || items.some((item, i) => item !== last?.[i])) stream.push(value)
      last = items
    }
    const stream = new BoundedStream<T>({ limit: 1, ...(signal && { signal }) }, () => unsubscribe())
    const unsubscribe = stream.isEnded ? () => {} : remote.subscribe(service, update)
    if (!stream.isEnded) update()
    return stream
  }

  /** Returns the first defined value from `read`. Calls `read` now, and again after each change to `service`. */
  async function first<T>(
    service: string,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    read: () => T | undefined,
  ): Promise<T> {
    const changes = new Waiters(host)
    const deadline = host.now() + timeoutMs
    for (;;) {
      context.assertOpen()
      if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'the lookup was aborted')
      const value = read()
      if (value !== undefined) return value
      if (host.now() >= deadline)
        throw new HearsayError('ERR_UNAVAILABLE', `service "${service}" could not be looked up within ${timeoutMs} ms`)
      const unsubscribe = remote.subscribe(service, () => changes.notify())
      await changes.next({ timeoutMs: deadline - host.now(), signal })
      unsubscribe()
    }
  }

  function importOf(name: string, isExpiredAtGateway: boolean): DatacenterImport {
    let mirror: Mirror
    try {
      mirror = remote.mirror({ datacenter: name, service: '', isReplicated: true })
    } catch {
      return { name, state: 'syncing', ageMs: undefined, services: undefined } // until there is room for another copy
    }
    const { table, ageMs, isUsable, state } = mirror
    if (state === 'syncing' && !isExpiredAtGateway) return { name, state, ageMs, services: undefined }
    if (!isUsable) return { name, state: 'expired', ageMs, services: none }
    if (servicesOf.get(table)?.index !== table.index) {
      const services = new Map([...table.services().keys()].map((service) => [service, table.instances(service)]))
      servicesOf.set(table, { index: table.index, services })
    }
    return { name, state, ageMs, services: servicesOf.get(table)?.services }
  }

  return {
    async datacenters(options = {}) {
      context.assertOpen()
      const listed = await remote.list(timeoutOf(options, WAIT_RULES), options.signal)
      if (listed[0]?.state !== 'syncing') return listed
      throw new HearsayError('ERR_NOT_CAUGHT_UP', 'the gateway may not know all datacenters yet: check its WAN seeds')
    },
    async discover(name, query = {}) {
      const timeoutMs = checkQuery(name, query, true)
      const service = name.toLowerCase()
      return first(service, timeoutMs, query.signal, () => {
        const { result, error } = lookUp(host, catalog, remote, service, query)
        if (error?.code === 'ERR_BUSY' || (error?.code === 'ERR_NO_SUCH_DATACENTER' && !result)) throw error
        const message = `service "${name}" cannot be looked up in every datacenter: ${error?.message}`
        if (error !== undefined)
          throw new HearsayError('ERR_UNAVAILABLE', result ? message : error.message, { cause: error })
        return result?.instances.length === 0 && result.unavailable.length > 0 ? undefined : result
      })
    },
    watch(name, query = {}) {
      checkQuery(name, query, false)
      const service = name.toLowerCase()
      const read = () => lookUp(host, catalog, remote, service, query).result
      return follow(service, query.signal, read, (found) => [
        found.datacenter,
        ...found.unavailable,
        ...found.instances,
      ])
    },
    imports(options = {}) {
      const read = (): DatacenterImport[] | undefined => {
        const known = remote.known()
        if (known?.length === 0 && remote.listError !== undefined) return undefined
        const imports = known?.map(({ name, state }) => importOf(name, state === 'expired'))
        return imports?.sort((a, b) => (a.name < b.name ? -1 : 1))
      }
      return follow('', checkOptions(options, { signal: SIGNAL }).signal, read, (imports) =>
        imports.flatMap(({ name, state, services }) => [name, state, services]),
      )
    },
    async replica(datacenter, name, options = {}) {
      checkDatacenter(datacenter)
      checkText('service name', name, 255)
      const timeoutMs = timeoutOf(options, WAIT_RULES)
      const { signal } = options
      const scope = { datacenter, service: name.toLowerCase(), isReplicated: true }
      const mirror = await first(scope.service, timeoutMs, signal, () => {
        const copy = remote.mirror(scope)
        return copy.state !== 'syncing' || copy.error !== undefined ? copy : undefined
      })
      const isValid = (): boolean => mirror.isUsable && mirror.table.instances(name).length > 0
      if (!isValid()) return undefined
      if (signal !== undefined)
        follow(
          scope.service,
          signal,
          () => void remote.mirror(scope),
          () => [],
        )
      return { view: mirror.table, ageMs: () => (isValid() ? mirror.ageMs : undefined) }
    },
  }
}

function requests(
  context: Context,
  remote: RemoteCatalogs,
  handlers: Map<string, FederationHandler>,
): Pick<Federation, 'request' | 'handle'> {
  return {
    async request(datacenter, method, content, options = {}) {
      context.assertOpen()
      checkDatacenter(datacenter)
      checkName('method', method)
      const timeoutMs = timeoutOf(options, { ...WAIT_RULES, idempotent: 'boolean', codec: CODEC })
      const { signal, idempotent = false } = options
      const codecs = resolveCallCodec(options.codec)
      const payload = codecs.request.encode(content)
      if (payload.length > MAX_REQUEST_BYTES)
        throw new HearsayError(
          'ERR_TOO_LARGE',
          `request of ${payload.length} bytes exceeds the limit of ${MAX_REQUEST_BYTES}`,
        )
      const call = CALL.encode({ datacenter, method, payload, timeoutMs, idempotent })
      const reply = await remote.pool.call(datacenter, METHODS.call, call, { timeoutMs, idempotent, signal })
      const { gateway, error, payload: response } = OUTCOME.decode(reply.payload)
      if (error !== undefined) throw new RemoteError(error.code, error.message, gateway, method)
      return codecs.response.decode(response) as never
    },
    handle: (method, handler, options = {}) =>
      openHandler(context, method, handler, options, (onRequest) => {
        if (handlers.has(method))
          throw new HearsayError('ERR_BUSY', `method "${method}" already has a handler: close that one first`)
        handlers.set(method, onRequest)
        return () => void handlers.delete(method)
      }),
  }
}
