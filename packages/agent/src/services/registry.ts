import { setImmediate as nextTurn } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { type Finding, HearsayError, type Logger, type NodeWarning } from 'hearsay'
import { errorMessage, plural } from 'hearsay-common'
import { catalogHooks } from 'hearsay/unstable/admin'
import type { Catalog, HealthStatus } from 'hearsay/plugins'
import { bootId, monotonicMs } from '../boot.ts'
import type { Faults } from '../faults.ts'
import type { LocalService, ServiceOptions } from './api.ts'
import { CatalogBudget, groupByService, measure, type Reservation } from './budget.ts'
import type { Check, Definitions } from './definitions.ts'
import { Journal } from './journal.ts'
import { truncate } from './probes/probe.ts'
import { CheckTls } from './probes/check-tls.ts'
import { ProbeScheduler } from './probes/scheduler.ts'
import { type CheckHost, RunningCheck, type SavedState } from './running-check.ts'

/** The dependencies of a {@link Registry}. */
export interface RegistryContext {
  readonly nodeName: string
  readonly catalog: Catalog
  readonly options: ServiceOptions
  readonly log: Logger
  readonly warn: (warning: NodeWarning) => void
  readonly faults?: Faults
  readonly faultSources?: (() => Finding[])[]
  /** If there is a strong store, resolves when that store has received all changes. */
  readonly confirmed?: () => Promise<void> | undefined
  /** The file that stores registrations: its path, the path of its fallback copy, and the records that it held at startup. */
  readonly saved:
    | { readonly path: string; readonly fallback?: string | undefined; readonly records: Map<string, unknown> }
    | undefined
}

/**
 * A change to the registry. It adds, replaces or removes services and checks. Removing a service also removes its
 * checks.
 */
export interface Change extends Partial<Definitions> {
  readonly removedServices?: readonly string[]
  readonly removedChecks?: readonly string[]
  readonly isConfigured?: boolean
  readonly nodeMeta?: NodeMeta
  /** Called after the change has been validated, and before any of it is applied. If it throws, nothing changes. */
  readonly onAccepted?: (() => void) | undefined
}

type NodeMeta = NonNullable<ServiceOptions['nodeMeta']>

interface ServiceEntry {
  readonly service: LocalService
  readonly isConfigured: boolean
}

/** The services and checks to add or replace, by id. An undefined value removes the entry. */
interface Entries {
  readonly services: Map<string, ServiceEntry | undefined>
  readonly checks: Map<string, RunningCheck | undefined>
}

/** If there are more checks than this, their results are published to the catalog in batches to save CPU time. */
const MAX_UNBATCHED_CHECKS = 100
const MAX_BATCH_MS = 250

/** Holds the agent's services and checks, and keeps the catalog and the journal up to date. */
export class Registry {
  readonly #services = new Map<string, ServiceEntry>()
  readonly #checks = new Map<string, RunningCheck>()
  /** The checks of each service. The node's own checks are under `''`. */
  readonly #checksByService = new Map<string, Set<RunningCheck>>()
  /** The services that have unpublished check results. */
  readonly #unpublished = new Set<string>()
  readonly #budget = new CatalogBudget()
  #nodeMeta: NodeMeta = {}
  /** The journal keys of the records that failed to load at startup, by service id. These records are not deleted. */
  readonly #unrestored = new Map<string, readonly string[]>()
  #batchTimer: NodeJS.Timeout | undefined
  readonly #context: RegistryContext
  readonly #host: CheckHost
  /**
   * The journal. It is undefined until the saved entries have been restored, and stays undefined if there is no data
   * directory.
   */
  #journal: Journal | undefined

  constructor(context: RegistryContext) {
    const { nodeName, catalog, options, log } = context
    this.#context = context
    const tls = new CheckTls(options.checkTls, log)
    context.faultSources?.push(
      () => tls.findings(),
      () => {
        const message = `the saved registrations of ${plural(this.#unrestored.size, 'service')} do not fit beside the configured ones`
        const advice = 'Remove some services, and run "hearsay reload": nothing has been deleted'
        return this.#unrestored.size > 0 ? [{ code: 'ERR_TOO_LARGE', message, advice }] : []
      },
    )
    this.#host = {
      nodeName,
      bootId: bootId(),
      catalog,
      scheduler: new ProbeScheduler(tls, ({ serviceId }) => this.service(serviceId)?.name ?? ''),
      updateIntervalMs: options.checkUpdateIntervalMs ?? 300_000,
      mayRunScript: ({ isConfigured }) => options.scriptChecks === 'all' || isConfigured,
      publish: (check, previous) => this.#onResult(check, previous),
      deregisterService: ({ definition: { id, serviceId } }) => {
        log.warn({ service: serviceId, check: id }, 'deregistered a service whose check was critical for too long')
        this.#orWarn(`deregister service "${serviceId}"`, () => this.apply({ removedServices: [serviceId] }))
      },
    }
  }

  services(): LocalService[] {
    return [...this.#services.values()].map(({ service }) => service)
  }

  service(id: string): LocalService | undefined {
    return this.#services.get(id)?.service
  }

  /**
   * Returns the agent's checks, sorted by id. With a `serviceId`, returns only that service's checks. With `''`,
   * returns only the node's checks.
   */
  checks(serviceId?: string): RunningCheck[] {
    const checks = serviceId === undefined ? this.#checks.values() : (this.#checksByService.get(serviceId) ?? [])
    return [...checks].sort((a, b) => (a.definition.id < b.definition.id ? -1 : 1))
  }

  check(id: string): RunningCheck | undefined {
    return this.#checks.get(id)
  }

  /**
   * Registers the configured services, and then as many saved services as fit in the catalog. Also restores each
   * check's saved status.
   */
  restore(configured: Definitions, nodeMeta: NodeMeta): void {
    this.#add(configured.services, configured.checks, { nodeMeta })
    this.#restoreSaved([...(this.#context.saved?.records ?? [])])
    this.#startSaving()
    catalogHooks(this.#context.catalog).onReturn(() => {
      for (const check of this.#checks.values()) check.discardCrashedStatus()
      this.#publishBatch()
    })
  }

  /** Adds services and checks with their saved status. With `configured`, they come from the configuration. */
  #add(services: readonly LocalService[], checks: readonly Check[], configured?: { nodeMeta: NodeMeta }): void {
    const isConfigured = configured !== undefined
    const run = (check: Check): RunningCheck => {
      const state = this.#context.saved?.records.get(`state/${check.id}`) as SavedState | undefined
      return new RunningCheck(check, isConfigured, this.#host, state)
    }
    const entries: Entries = {
      services: new Map(services.map((service) => [service.id, { service, isConfigured }])),
      checks: new Map(checks.map((check) => [check.id, run(check)])),
    }
    this.#commit(entries, configured ?? {})
  }

  #restoreSaved(records: readonly (readonly [string, unknown])[]): void {
    const saved = <T>(kind: string): T[] =>
      records.flatMap(([key, value]) => (key.startsWith(kind) ? [value as T] : []))
    const services = new Map(saved<LocalService>('service/').map((service) => [service.id, service]))
    const checksOf = groupByService(saved<Check>('check/').filter(({ id }) => !this.#checks.has(id)))
    for (const id of new Set([...checksOf.keys(), ...services.keys()])) {
      const isPresent = id === '' || this.#services.has(id)
      const checks = checksOf.get(id) ?? []
      const service = isPresent ? undefined : services.get(id)
      if (!isPresent && service === undefined) continue // it was removed from the configuration
      try {
        this.#add(service ? [service] : [], checks)
      } catch (error) {
        const maintenance = checks.filter(({ type }) => isPresent && type === 'maintenance')
        this.#add([], maintenance) // it always fits
        const keys = checks.flatMap((check) =>
          maintenance.includes(check) ? [] : [`check/${check.id}`, `state/${check.id}`],
        )
        this.#unrestored.set(id, service ? [`service/${id}`, ...keys] : keys)
        const what = service ? `service "${id}"` : `checks of ${id ? `service "${id}"` : 'the node'}`
        const message = `could not restore the saved ${what}: ${errorMessage(error)}. Nothing was deleted: make room and reload the agent`
        const { code = 'ERR_INTERNAL' } = error as Partial<NodeWarning>
        this.#context.log.error({ code }, message)
        this.#context.warn({ code, message })
      }
    }
  }

  #startSaving(): void {
    const { saved, warn, faults } = this.#context
    if (saved === undefined) return
    this.#journal = new Journal(
      saved.path,
      saved.records,
      ({ code, message }) => warn({ code, message }),
      faults,
      saved.fallback,
    )
    const kept = new Set([...this.#unrestored.values()].flat())
    const keys = [...saved.records.keys()].filter((key) => !kept.has(key))
    for (const key of keys) this.#save(key)
    for (const id of this.#checks.keys()) this.saveCheck(id)
  }

  /**
   * Replaces the configured services and checks, and the node's metadata. @throws {HearsayError} The same errors as
   * {@link apply}.
   */
  configure(definitions: Definitions, nodeMeta: NodeMeta, onAccepted: Change['onAccepted']): void {
    const removedServices = [...this.#services].flatMap(([id, { isConfigured }]) => (isConfigured ? [id] : []))
    const removedChecks = [...this.#checks].flatMap(([id, { isConfigured }]) => (isConfigured ? [id] : []))
    this.apply({ ...definitions, removedServices, removedChecks, isConfigured: true, nodeMeta, onAccepted })
    const waiting = new Set([...this.#unrestored.values()].flat())
    this.#unrestored.clear()
    this.#restoreSaved([...(this.#context.saved?.records ?? [])].filter(([key]) => waiting.has(key)))
  }

  /**
   * Applies a change completely or not at all. Replacing a check keeps its status.
   * @throws {HearsayError} `ERR_TOO_LARGE`, `ERR_BAD_OPTION` or `ERR_CLOSED`.
   */
  apply(change: Change): void {
    const { services = [], checks = [], removedServices = [], removedChecks = [], isConfigured = false } = change
    const entries: Entries = {
      services: new Map(removedServices.map((id) => [id, undefined])),
      checks: new Map(removedChecks.map((id) => [id, undefined])),
    }
    for (const service of services) entries.services.set(service.id, { service, isConfigured })
    for (const [id, entry] of entries.services)
      if (entry === undefined)
        for (const { definition } of this.checks(id)) entries.checks.set(definition.id, undefined)
    for (const check of checks) {
      const old = this.#checks.get(check.id)
      const isUnchanged = old?.isConfigured === isConfigured && isDeepStrictEqual(old.definition, check)
      const state = old && { ...old.saved, bootId: undefined, ttlEndsAt: undefined }
      entries.checks.set(check.id, isUnchanged ? old : new RunningCheck(check, isConfigured, this.#host, state))
    }
    this.#commit(entries, change)
    for (const { id } of isConfigured ? [] : services) {
      for (const key of this.#unrestored.get(id) ?? []) this.#save(key) // the new registration replaces them
      this.#unrestored.delete(id)
    }
  }

  saveCheck(id: string, listedUntil?: number): void {
    const check = this.#checks.get(id)
    this.#journal?.set(`check/${id}`, check?.isConfigured ? undefined : check?.definition)
    this.#journal?.set(`state/${id}`, check && { ...check.saved, listedUntil })
  }

  /** Resolves when all changes are published and durable. @throws {HearsayError} `ERR_OUTCOME_UNKNOWN` */
  async flushed(): Promise<void> {
    if (this.#unpublished.size > 0) await nextTurn().then(() => this.#publishBatch())
    await this.#journal?.flushed().catch((cause: unknown) => {
      const message = `the change is in effect, but a restart undoes it until the agent has saved it: ${errorMessage(cause)}`
      throw new HearsayError('ERR_OUTCOME_UNKNOWN', message, { cause })
    })
    await this.#context.confirmed?.()
  }

  /** Stops the checks, and discards the results of the probes in flight. */
  stopChecks(): void {
    for (const check of this.#checks.values()) check.stop()
  }

  /**
   * @param listedMs - How long other members will keep listing this agent's services after it leaves. If the agent
   * restarts within that time, it can reuse the saved check statuses.
   */
  async close(listedMs?: number): Promise<void> {
    this.stopChecks()
    if (listedMs !== undefined) for (const id of this.#checks.keys()) this.saveCheck(id, monotonicMs() + listedMs)
    clearTimeout(this.#batchTimer)
    await Promise.all([this.#journal?.close(), this.#host.scheduler.idle()])
  }

  #commit(entries: Entries, { nodeMeta, onAccepted }: Pick<Change, 'nodeMeta' | 'onAccepted'>): void {
    const previous = this.#swap(entries)
    const checks = [...entries.checks.values(), ...previous.checks.values()]
    const touched = new Set([
      ...(nodeMeta ? [''] : []),
      ...entries.services.keys(),
      ...checks.flatMap((check) => check?.definition.serviceId ?? []),
    ])
    try {
      const reservations = [...touched].map((id) => [id, this.#measure(id, nodeMeta)] as const)
      this.#budget.reserve(new Map(reservations), onAccepted, catalogHooks(this.#context.catalog).ownEntries().weight)
      this.#nodeMeta = nodeMeta ?? this.#nodeMeta
      for (const id of touched) this.#publish(id, nodeMeta) // fails only when the node is leaving
    } catch (error) {
      this.#swap(previous)
      throw error
    }
    for (const id of entries.services.keys()) this.#saveService(id)
    for (const [id, check] of entries.checks) {
      const old = previous.checks.get(id)
      if (old !== check) {
        old?.stop()
        check?.start()
      } else if (check?.isConfigured === false) check.renew()
      this.saveCheck(id)
    }
  }

  /** Stores entries, and returns the entries that were replaced. */
  #swap({ services, checks }: Entries): Entries {
    const previous: Entries = { services: new Map(), checks: new Map() }
    for (const [id, entry] of services) previous.services.set(id, replace(this.#services, id, entry))
    for (const [id, check] of checks) {
      const old = replace(this.#checks, id, check)
      previous.checks.set(id, old)
      if (old !== undefined) this.#index(old, 'delete')
      if (check !== undefined) this.#index(check, 'add')
    }
    return previous
  }

  #index(check: RunningCheck, operation: 'add' | 'delete'): void {
    const { serviceId } = check.definition
    const checks = this.#checksByService.get(serviceId) ?? new Set()
    checks[operation](check)
    replace(this.#checksByService, serviceId, checks.size > 0 ? checks : undefined)
  }

  #measure(id: string, meta = this.#nodeMeta): Reservation | undefined {
    const service = this.service(id)
    const checks = this.checks(id).map(({ definition }) => definition)
    return id === '' ? measure({ meta }, checks) : service && measure({ service }, checks)
  }

  /** Publishes a service to the catalog. If `id` is `''`, publishes the node's own checks and `meta` instead. */
  #publish(id: string, meta?: NodeMeta): void {
    const { catalog } = this.#context
    const service = this.service(id)
    const checks = this.#budget.fit(
      id,
      this.checks(id).map(({ published }) => published),
    )
    catalogHooks(catalog).withReservedRoom(() => {
      if (id === '') catalog.updateNode({ checks, ...(meta && { meta }) })
      else if (service === undefined) catalog.deregister(id)
      else catalog.register({ ...service, checks })
    })
  }

  #onResult(check: RunningCheck, previous: HealthStatus): void {
    const { id, serviceId, status, output } = check.local
    const fields = { check: id, status, output: truncate(output, 256) }
    if (status !== previous) this.#context.log[status === 'passing' ? 'info' : 'warn'](fields, 'check changed status')
    this.saveCheck(id)
    this.#unpublished.add(serviceId)
    const { size } = this.#checks
    if (size <= MAX_UNBATCHED_CHECKS) this.#publishBatch()
    else this.#batchTimer ??= setTimeout(() => this.#publishBatch(), Math.min(size / 20, MAX_BATCH_MS))
  }

  #publishBatch(): void {
    clearTimeout(this.#batchTimer)
    this.#batchTimer = undefined
    for (const id of this.#unpublished) this.#orWarn(`publish the checks of "${id}"`, () => this.#publish(id))
    this.#unpublished.clear()
  }

  /** Saves the current state of a service or check to the journal. */
  #save(key: string): void {
    const id = key.slice(key.indexOf('/') + 1)
    if (key.startsWith('service/')) this.#saveService(id)
    else this.saveCheck(id)
  }

  #saveService(id: string): void {
    const entry = this.#services.get(id)
    this.#journal?.set(`service/${id}`, entry?.isConfigured ? undefined : entry?.service)
  }

  #orWarn(what: string, action: () => void): void {
    try {
      action()
    } catch (error) {
      const { code = 'ERR_INTERNAL' } = error as Partial<NodeWarning>
      if (code !== 'ERR_CLOSED') this.#context.warn({ code, message: `could not ${what}: ${errorMessage(error)}` })
    }
  }
}

/** Sets a key, or deletes the key if `value` is undefined. Returns the previous value. */
function replace<T>(map: Map<string, T>, key: string, value: T | undefined): T | undefined {
  const previous = map.get(key)
  if (value === undefined) map.delete(key)
  else map.set(key, value)
  return previous
}
