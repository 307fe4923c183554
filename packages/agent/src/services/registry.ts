import { setImmediate as nextTurn } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { HearsayError, type Logger, type NodeWarning } from 'hearsay'
import { errorMessage } from 'hearsay/internal/base'
import type { Catalog, HealthStatus } from 'hearsay/plugins'
import type { LocalService, ServiceOptions } from './api.ts'
import type { Check, Definitions } from './definitions.ts'
import { Journal } from './journal.ts'
import { MAX_OUTPUT_BYTES, truncate } from './probes/probe.ts'
import { ProbeScheduler } from './probes/scheduler.ts'
import { type CheckHost, RunningCheck, type SavedState } from './running-check.ts'

/** The dependencies of a {@link Registry}. */
export interface RegistryContext {
  readonly nodeName: string
  readonly catalog: Catalog
  readonly options: ServiceOptions
  readonly log: Logger
  readonly warn: (warning: NodeWarning) => void
  /** Resolves when the strong store, if there is one, has all changes. */
  readonly confirmed?: () => Promise<void> | undefined
  /** The file that holds the registrations, and its records at startup. */
  readonly saved: { readonly path: string; readonly records: Map<string, unknown> } | undefined
}

/** Services and checks to add or replace, and the ids of those to remove. Removing a service removes its checks. */
export interface Change extends Partial<Definitions> {
  readonly removedServices?: readonly string[]
  readonly removedChecks?: readonly string[]
  readonly isConfigured?: boolean
}

interface ServiceEntry {
  readonly service: LocalService
  readonly isConfigured: boolean
}

/** The new value for each id, or undefined to remove it. */
interface Entries {
  readonly services: Map<string, ServiceEntry | undefined>
  readonly checks: Map<string, RunningCheck | undefined>
}

const MAX_SERVICES = 10_000
const MAX_CHECKS = 10_000
/** If the outputs of a service's checks exceed the catalog's limits, shorter ones are published. */
const OUTPUT_LIMITS = [MAX_OUTPUT_BYTES, 256, 0]
const MAX_OUTPUTS_BYTES = 60_000
/** A change of the catalog takes time in proportion to the node's entries, so results are batched above this number. */
const MAX_UNBATCHED_CHECKS = 100
const MAX_BATCH_MS = 250

/** The agent's services and checks. It keeps the catalog and the journal up to date with them. */
export class Registry {
  readonly #services = new Map<string, ServiceEntry>()
  readonly #checks = new Map<string, RunningCheck>()
  /** The checks of each service, and under `''` those of the node. */
  readonly #checksByService = new Map<string, Set<RunningCheck>>()
  /** The services whose results wait for the next batch. */
  readonly #unpublished = new Set<string>()
  #batchTimer: NodeJS.Timeout | undefined
  readonly #context: RegistryContext
  readonly #host: CheckHost
  /** Undefined without a data directory, and until the saved entries are restored. */
  #journal: Journal | undefined

  constructor(context: RegistryContext) {
    const { nodeName, catalog, options, log } = context
    this.#context = context
    this.#host = {
      nodeName,
      catalog,
      scheduler: new ProbeScheduler(),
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

  /** Returns all checks, or those of a service, or for `''` those of the node, sorted by id. */
  checks(serviceId?: string): RunningCheck[] {
    const checks = serviceId === undefined ? this.#checks.values() : (this.#checksByService.get(serviceId) ?? [])
    return [...checks].sort((a, b) => (a.definition.id < b.definition.id ? -1 : 1))
  }

  check(id: string): RunningCheck | undefined {
    return this.#checks.get(id)
  }

  /** Registers the configured and the saved services, each with all of its checks and their saved statuses. */
  restore(configured: Definitions): void {
    const records = this.#context.saved?.records ?? new Map<string, unknown>()
    const saved = <T>(kind: string): T[] =>
      [...records].flatMap(([key, value]) => (key.startsWith(kind) ? [value as T] : []))
    const entries: Entries = { services: new Map(), checks: new Map() }
    for (const service of saved<LocalService>('service/'))
      entries.services.set(service.id, { service, isConfigured: false })
    for (const service of configured.services) entries.services.set(service.id, { service, isConfigured: true })
    const add = (check: Check, isConfigured: boolean): void => {
      const state = records.get(`state/${check.id}`) as SavedState | undefined
      if (check.serviceId === '' || entries.services.has(check.serviceId))
        entries.checks.set(check.id, new RunningCheck(check, isConfigured, this.#host, state))
    }
    for (const check of saved<Check>('check/')) add(check, false)
    for (const check of configured.checks) add(check, true)
    this.#commit(entries)
    this.#startSaving()
  }

  #startSaving(): void {
    const { saved, warn } = this.#context
    if (saved === undefined) return
    this.#journal = new Journal(saved.path, saved.records, ({ code, message }) => warn({ code, message }))
    const ids = [...saved.records.keys()].map((key) => key.slice(key.indexOf('/') + 1))
    for (const id of new Set([...ids, ...this.#services.keys()])) this.#saveService(id)
    for (const id of new Set([...ids, ...this.#checks.keys()])) this.saveCheck(id)
  }

  /** Replaces the configured services and checks. @throws {HearsayError} As {@link apply}. */
  configure({ services, checks }: Definitions): void {
    const removedServices = [...this.#services].flatMap(([id, { isConfigured }]) => (isConfigured ? [id] : []))
    const removedChecks = [...this.#checks].flatMap(([id, { isConfigured }]) => (isConfigured ? [id] : []))
    this.apply({ services, checks, removedServices, removedChecks, isConfigured: true })
  }

  /**
   * Applies a change completely or not at all. A check keeps the status of its predecessor with the same id.
   * @throws {HearsayError} `ERR_TOO_LARGE`, `ERR_BAD_OPTION` or `ERR_CLOSED`.
   */
  apply({ services = [], checks = [], removedServices = [], removedChecks = [], isConfigured = false }: Change): void {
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
      const state = old && { ...old.saved, expiresAt: undefined }
      entries.checks.set(check.id, isUnchanged ? old : new RunningCheck(check, isConfigured, this.#host, state))
    }
    this.#commit(entries)
  }

  saveCheck(id: string): void {
    const check = this.#checks.get(id)
    this.#journal?.set(`check/${id}`, check?.isConfigured ? undefined : check?.definition)
    this.#journal?.set(`state/${id}`, check?.saved)
  }

  /** Resolves when all changes are published and durable. @throws {HearsayError} `ERR_FILE` or `ERR_DISK_FULL` */
  async flushed(): Promise<void> {
    if (this.#unpublished.size > 0) await nextTurn().then(() => this.#publishBatch())
    await this.#journal?.flushed()
    await this.#context.confirmed?.()
  }

  async close(): Promise<void> {
    for (const check of this.#checks.values()) check.stop()
    clearTimeout(this.#batchTimer)
    await Promise.all([this.#journal?.close(), this.#host.scheduler.idle()])
  }

  #commit(entries: Entries): void {
    const previous = this.#swap(entries)
    const checks = [...entries.checks.values(), ...previous.checks.values()]
    const touched = new Set([
      ...entries.services.keys(),
      ...checks.flatMap((check) => check?.definition.serviceId ?? []),
    ])
    try {
      if (this.#services.size > MAX_SERVICES || this.#checks.size > MAX_CHECKS)
        throw new HearsayError(
          'ERR_TOO_LARGE',
          `an agent may have at most ${MAX_SERVICES} services and ${MAX_CHECKS} checks`,
        )
      for (const id of touched) this.#publish(id)
    } catch (error) {
      this.#swap(previous)
      for (const id of touched) this.#orWarn(`restore service "${id}"`, () => this.#publish(id))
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

  /** Stores entries, and returns those that they replaced. */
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

  /** Publishes a service, or for `''` the node's checks. */
  #publish(id: string, [limit = 0, ...shorter]: readonly number[] = OUTPUT_LIMITS): void {
    const { catalog } = this.#context
    const service = this.service(id)
    const checks = this.checks(id).map(({ published }) => ({ ...published, output: truncate(published.output, limit) }))
    const length = checks.reduce((sum, { output }) => sum + output.length, 0)
    if (length > MAX_OUTPUTS_BYTES) return this.#publish(id, shorter)
    try {
      if (id === '') catalog.updateNode({ checks })
      else if (service === undefined) catalog.deregister(id)
      else catalog.register({ ...service, checks })
    } catch (error) {
      if (shorter.length === 0 || (error as HearsayError).code !== 'ERR_TOO_LARGE') throw error
      this.#publish(id, shorter)
    }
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

/** Sets or, for undefined, deletes a key. Returns the previous value. */
function replace<T>(map: Map<string, T>, key: string, value: T | undefined): T | undefined {
  const previous = map.get(key)
  if (value === undefined) map.delete(key)
  else map.set(key, value)
  return previous
}
