import {
  badOption,
  checkOptions,
  checkString,
  decodeUtf8,
  encodeUtf8,
  HearsayError,
  sameBytes,
  SIGNAL,
  WAIT_RULES,
} from 'hearsay-common'
import {
  awaitReady,
  ContextEmitter,
  READY_RULES,
  type ReadyCheck,
  safely,
  Waiters,
  type WaitOptions,
} from 'hearsay-common/io'
import type { MountedProtocol } from '../../node/plugin.ts'
import type { Context } from '../../plugin-api/context.ts'
import { restartIntent } from '../../plugin-api/restart-intent.ts'
import type {
  Catalog,
  CatalogEvents,
  CatalogView,
  DiscoverOptions,
  ExternalNode,
  HealthStatus,
  InstanceQuery,
  NodeUpdate,
  ServiceInstance,
  ServiceRegistration,
  CatalogWatchOptions,
} from './api.ts'
import { type CatalogRecord, decodeRecord, encodeRecord, keyOf, type RestartPolicy } from './entries.ts'
import type { Listing } from './listing.ts'
import type { CatalogGossip } from './protocol/catalog-gossip.ts'
import { entryBytes, type OwnerState, weightOf } from './protocol/owner-state.ts'
import { type CatalogEvent, MAX_ENTRY_BYTES, MAX_LISTED, MAX_STATE_BYTES, MAX_WEIGHT } from './protocol/protocol.ts'
import { checkIdentifier, toNode, toService } from './records.ts'
import { QUERY_RULES, selectInstances } from './select.ts'
import { Watches } from './watches.ts'

/**
 * How long a restarting node waits before it leaves. The delay gives the restart announcement time to reach the other
 * members.
 */
const ANNOUNCEMENT_MS = 300
const DISCOVER_TIMEOUT_MS = 10_000

/** Implements `node.catalog`. */
export class NodeCatalog extends ContextEmitter<CatalogEvents> implements Catalog {
  readonly view: CatalogView
  /** @internal See {@link CatalogHooks.loadLocalNodes}. */
  localNodeLoader: ((isInUse: boolean) => Promise<unknown> | undefined) | undefined
  /** @internal Runs {@link localNodeLoader}. Undefined until this node has its first copy of the catalog. */
  runLoader: (() => void) | undefined
  /** @internal See {@link CatalogHooks.onReturn}. */
  onReturn: (() => void) | undefined
  /** @internal See {@link CatalogHooks.withReservedRoom}. */
  isRoomReserved = false
  readonly #context: Context
  readonly #layer: CatalogGossip
  readonly #listing: Listing
  readonly #policy: Pick<RestartPolicy, 'graceMs' | 'bootId'>
  readonly #rtt: (a: string, b?: string) => number | undefined
  readonly #watches: Watches
  readonly #waiters: Waiters
  /**
   * The version of this node's entries just before the node announced a restart. Undefined if no restart has been
   * announced.
   */
  #announcedAfter: number | undefined
  readonly #restart: { isAnnounced: boolean }
  #hasLocalNodes = false
  #isLoading = false
  #isLeaving = false

  constructor(
    context: Context,
    mounted: MountedProtocol<CatalogGossip, CatalogEvent>,
    listing: Listing,
    policy: Pick<RestartPolicy, 'graceMs' | 'bootId'>,
    rtt: (a: string, b?: string) => number | undefined,
  ) {
    super()
    this.view = listing.table
    this.#waiters = new Waiters(context.host)
    this.#context = context
    this.#layer = mounted.layer
    this.#listing = listing
    this.#policy = policy
    this.#rtt = rtt
    this.#restart = context.use(restartIntent())
    const ready = new Promise<void>((resolve) => {
      const onLoaded = (): void => {
        this.#isLoading = false
        resolve()
        this.#waiters.notify()
      }
      const load = (): void => {
        const loading = this.localNodeLoader?.(listing.hasLocalNodes)
        this.runLoader = load
        this.#isLoading = true
        if (loading === undefined) onLoaded()
        else void loading.then(onLoaded, onLoaded)
      }
      mounted.on('ready', load)
    })
    this.#watches = new Watches(this.view, ready)
    context.hook('start', () => {
      this.#writePolicy()
      this.updateNode({})
    })
    context.membership.serf.on('join', () => {
      if (this.onReturn === undefined || context.membership.swim.layer.wasAbsent !== true) return
      context.host.afterCallback(this.onReturn)
      this.onReturn = undefined
    })
    context.hook('leave', () => this.#leave())
    context.hook('close', () => {
      this.#watches.close()
      this.#waiters.close(new HearsayError('ERR_CLOSED', 'the node was closed'))
      safely(() => this.emit('close'))
    })
    this.view.subscribe((changed) => safely(() => this.emit('change', changed)))
    context.onEvent((event) => {
      if (event.type === 'warning' && event.warning.subject === 'catalog')
        safely(() => this.emit('warning', event.warning))
    })
  }

  get isReady(): boolean {
    return this.#layer.isReady && !this.#isLoading
  }

  /** @internal */
  get own(): OwnerState {
    return this.#layer.own
  }

  register(registration: ServiceRegistration): void {
    this.#write([{ kind: 'service', node: this.#context.node.name, service: toService(registration) }])
  }

  deregister(id: string): boolean {
    const key = keyOf(this.#context.node.name, checkIdentifier('a service id', id))
    this.#context.assertOpen()
    return this.#delete([key])
  }

  setStatus(id: string, status: HealthStatus, output = ''): void {
    const record = this.#own(keyOf(this.#context.node.name, checkIdentifier('a service id', id)))
    this.#assertAccepting()
    if (record?.kind !== 'service')
      throw new HearsayError('ERR_NOT_FOUND', `this node has no service with the id "${id}": register it first`)
    const checks = [...record.service.checks]
    const found = checks.findIndex((check) => check.id === `service:${id}`)
    const unchanged = { id: `service:${id}`, name: `Service '${record.service.name}' check`, notes: '', type: '' }
    checks[found < 0 ? checks.length : found] = { ...(checks[found] ?? unchanged), status, output }
    this.register({ ...record.service, checks })
  }

  updateNode(update: NodeUpdate): void {
    checkOptions(update, {
      id: 'string',
      address: 'string',
      meta: 'object',
      taggedAddresses: 'object',
      checks: 'array',
    })
    const { node } = this.#context
    const record = this.#own(keyOf(node.name))
    const current = record?.kind === 'node' ? record.node : { address: node.member(node.name)?.host ?? node.address }
    const changes = Object.entries(update).filter(([, value]) => value !== undefined)
    this.#write([{ kind: 'node', node: toNode({ ...current, ...Object.fromEntries(changes), name: node.name }) }])
  }

  registerNode(external: ExternalNode, options: { readonly gossip?: boolean | undefined } = {}): void {
    checkOptions(options, { gossip: 'boolean' })
    const { services: registrations = [], ...description } = { ...external }
    if (!Array.isArray(registrations)) throw badOption('option "services" must be an array')
    const node = toNode(description)
    checkIdentifier('a node name', node.name)
    const services = Array.from(registrations as readonly ServiceRegistration[], toService)
    if (node.name === this.#context.node.name) throw badOption(`"${node.name}" is this node: use register() instead`)
    const kept = new Set(services.map(({ id }) => keyOf(node.name, id)))
    if (kept.size < services.length) throw badOption(`two services of "${node.name}" have the same id`)
    if (options.gossip === false) {
      this.#context.assertOpen()
      this.#listing.setLocal(node.name, { node, services })
      this.#delete(this.#keysOf(node.name))
      this.#hasLocalNodes = true
      if (!this.#isLeaving) this.#writePolicy()
      return
    }
    const records = services.map((service) => ({ kind: 'service', node: node.name, service }) as const)
    const removed = this.#keysOf(node.name).filter((key) => key !== keyOf(node.name) && !kept.has(key))
    this.#write([{ kind: 'node', node }, ...records], removed)
    this.#listing.setLocal(node.name, undefined)
  }

  deregisterNode(name: string): boolean {
    checkIdentifier('a node name', name)
    this.#context.assertOpen()
    if (name === this.#context.node.name) return false
    return this.#listing.setLocal(name, undefined) || this.#delete(this.#keysOf(name))
  }

  announceRestart(options: { readonly keepServices?: boolean | undefined } = {}): void {
    checkOptions(options, { keepServices: 'boolean' })
    this.#context.assertOpen()
    this.#restart.isAnnounced = true
    const isKept = options.keepServices !== false && this.#policy.graceMs > 0
    if (this.#isLeaving) return
    this.#announcedAfter = isKept ? (this.#announcedAfter ?? this.#layer.own.version) : undefined
    this.#writePolicy()
  }

  async ready(options: WaitOptions = {}): Promise<void> {
    this.#context.assertOpen()
    const check: ReadyCheck = {
      catchUp: (signal) => this.#waiters.wait(() => this.isReady, { signal }),
      describeWait: () =>
        this.#isLoading ? 'the external nodes have not arrived' : 'check that this node can join its cluster',
    }
    if (this.isReady && checkOptions(options, READY_RULES).signal?.aborted !== true) return // each lookup passes here
    await awaitReady(this.#waiters, 'the catalog', check, options)
  }

  async discover(name: string, options: DiscoverOptions = {}): Promise<readonly ServiceInstance[]> {
    checkString('a service name', name)
    checkOptions(options, { ...QUERY_RULES, ...WAIT_RULES })
    await this.ready({ timeoutMs: options.timeoutMs ?? DISCOVER_TIMEOUT_MS, signal: options.signal })
    return this.#select(name, options)
  }

  watch(name: string, options: CatalogWatchOptions = {}): AsyncIterableIterator<readonly ServiceInstance[]> {
    checkString('a service name', name)
    checkOptions(options, { ...QUERY_RULES, signal: SIGNAL })
    this.#context.assertOpen()
    const query = { ...options, tags: [...(options.tags ?? [])] }
    return this.#watches.open(name, () => this.#select(name, query), options.signal)
  }

  #writePolicy(): void {
    const isAnnounced = this.#announcedAfter !== undefined
    const hasLocalNodes = this.#hasLocalNodes
    const record = { kind: 'restart', ...this.#policy, isAnnounced, hasLocalNodes } as const
    catalogHooks(this).withReservedRoom(() => this.#write([record]))
  }

  #select(name: string, query: InstanceQuery): readonly ServiceInstance[] {
    return selectInstances(this.view.instances(name), query, this.#rtt)
  }

  #own(key: string): CatalogRecord | undefined {
    const value = this.#layer.own.entries.get(key)?.value
    return value && decodeRecord(key, decodeUtf8(value))
  }

  #keysOf(node: string): string[] {
    const prefix = keyOf(node)
    return [...this.#layer.own.entries.keys()].filter((key) => key.startsWith(prefix))
  }

  #assertAccepting(): void {
    this.#context.assertOpen()
    if (this.#isLeaving) throw new HearsayError('ERR_CLOSED', 'cannot change the catalog, because the node is leaving')
  }

  /** Writes `records` and deletes the keys in `removed`, in one atomic step. */
  #write(records: readonly CatalogRecord[], removed: readonly string[] = []): void {
    this.#assertAccepting()
    const { own } = this.#layer
    const sizeOf = (key: string): number => own.entries.get(key)?.value?.length ?? 0
    let bytes = removed.reduce((sum, key) => sum - sizeOf(key), own.bytes)
    let weight = removed.reduce((sum, key) => sum - weightOf(own.entries.get(key)?.value), own.weight)
    const changes = records.map(encodeRecord).flatMap(([key, json]) => {
      const value = encodeUtf8(json)
      const old = own.entries.get(key)
      if (value.length > MAX_ENTRY_BYTES)
        throw tooLarge(`"${key.trim().replace('\n', '/')}"`, value.length, MAX_ENTRY_BYTES)
      if (old?.value !== undefined && sameBytes(old.value, value)) return []
      bytes += entryBytes({ key, value }) - (old === undefined ? 0 : entryBytes(old))
      weight += weightOf(value) - weightOf(old?.value)
      return [{ key, value }]
    })
    // A new instance must leave room for the checks of the existing ones to change.
    const isNew = changes.some(({ key }) => sizeOf(key) === 0)
    if (!this.isRoomReserved && bytes > (isNew ? 1 : 1.5) * MAX_STATE_BYTES)
      throw tooLarge('this node’s entries', bytes, MAX_STATE_BYTES)
    if (!this.isRoomReserved && weight > own.weight && (isNew || weight > MAX_LISTED.weight))
      checkWeight('this node', weight)
    this.#delete(removed)
    this.#context.run(() => {
      for (const { key, value } of changes) this.#layer.write(key, value)
    })
    if (changes.length > 0) this.#listing.invalidate(this.#context.node.name)
  }

  #delete(keys: readonly string[]): boolean {
    const present = keys.filter((key) => this.#layer.own.entries.get(key)?.value !== undefined)
    if (present.length === 0) return false
    this.#context.run(() => {
      for (const key of present) this.#layer.write(key, undefined)
    })
    this.#listing.invalidate(this.#context.node.name)
    return true
  }

  /**
   * Called when this node starts to leave. Removes the node's services, or announces a restart if the node is
   * restarting.
   */
  async #leave(): Promise<void> {
    const { host, node } = this.#context
    const since = this.#announcedAfter ?? this.#layer.own.version
    if (this.#announcedAfter === undefined) {
      this.#isLeaving = true
      this.#delete([...this.#layer.own.entries.keys()].filter((key) => key !== keyOf(node.name)))
    }
    this.#context.run(() => this.#layer.pushReliably(since))
    if (this.#announcedAfter !== undefined && this.#context.membership.swim.layer.liveCount > 1)
      await new Promise<void>((resolve) => host.schedule(ANNOUNCEMENT_MS, resolve))
  }
}

/** Hooks for a program that manages a node's catalog, as the agent does. */
export interface CatalogHooks {
  /** Returns the entries that the node gossips, so that they can be copied to a strongly consistent store. */
  ownEntries(): Readonly<Pick<OwnerState, 'version' | 'entries' | 'weight'>>
  /**
   * Runs `change` without enforcing the limits on the total of a node's entries. The caller must keep their bytes
   * within 1.5 times the limit, and use {@link checkWeight} first.
   */
  withReservedRoom(change: () => void): void
  /**
   * Registers a function that loads the local external nodes. These are non-member machines that are registered with
   * `gossip: false`. The catalog is not ready until the function has finished.
   *
   * @param load - Called when this node has received its first copy of the catalog. `isInUse` is true if any member has
   *   local external nodes. If `load` returns a promise, the promise must not stay pending after this node closes.
   */
  loadLocalNodes(load: (isInUse: boolean) => Promise<unknown> | undefined): void
  /**
   * Calls `action` when this node joins a cluster that does not know this node or has marked it as failed. `action`
   * runs before the node's entries are gossiped.
   */
  onReturn(action: () => void): void
}

/**
 * Returns the hooks of a node's catalog.
 *
 * @example
 * await using member = await createNode({ plugins: [catalog()] })
 * catalogHooks(member.catalog).onReturn(() => console.log('run the health checks again'))
 */
export function catalogHooks(catalog: Catalog): CatalogHooks {
  const target = catalog as NodeCatalog
  return {
    ownEntries: () => target.own,
    withReservedRoom(change) {
      target.isRoomReserved = true
      try {
        change()
      } finally {
        target.isRoomReserved = false
      }
    },
    loadLocalNodes(load) {
      target.localNodeLoader = load
      target.runLoader?.() // a node that is alone has its copy at once
    },
    onReturn: (action) => void (target.onReturn = action),
  }
}

/**
 * Checks the total weight of one member's catalog entries.
 *
 * @throws {HearsayError} `ERR_TOO_LARGE`
 * @example
 * checkWeight('this node', 2000)
 */
export function checkWeight(what: string, weight: number): void {
  if (weight <= MAX_WEIGHT) return
  const message = `the services, tags, checks and meta values of ${what} would weigh ${weight}, but the limit is ${MAX_WEIGHT}: register some on another member`
  throw new HearsayError('ERR_TOO_LARGE', message)
}

function tooLarge(what: string, bytes: number, maxBytes: number): HearsayError {
  const message = `${what} would take ${bytes} bytes in the catalog, but the limit is ${maxBytes}: use fewer or shorter tags, meta values and check outputs`
  return new HearsayError('ERR_TOO_LARGE', message)
}
