import { HearsayError } from 'hearsay'
import { checkOptions } from 'hearsay-common'
import type { HealthStatus } from 'hearsay/plugins'
import type { CheckDefinition, LocalCheck, LocalService, ServiceDefinition, ServiceOptions } from './api.ts'
import { maintenanceCheck, reject, toCheck, toDefinitions, toService, uniqueIds } from './definitions.ts'
import { MAX_OUTPUT_BYTES, truncate } from './probes/probe.ts'
import { type Change, Registry, type RegistryContext } from './registry.ts'

/**
 * `agent.services`: the services and health checks of this agent, which it publishes to the catalog.
 *
 * A change takes effect as soon as you call the method. The returned promise resolves once the change is saved in the
 * `dataDir` and the `strongStore`, if they are configured. If saving fails, the promise rejects with
 * `ERR_OUTCOME_UNKNOWN`: the change stays in effect and the agent keeps trying. A change that is
 * rejected with `ERR_BAD_OPTION`, `ERR_TOO_LARGE` or `ERR_CLOSED` has no effect.
 *
 * @example
 * await agent.services.register({ name: 'web', port: 80, checks: [{ tcp: '127.0.0.1:80', intervalMs: 5000 }] })
 */
export class AgentServices {
  readonly #context: RegistryContext
  readonly #registry: Registry
  #isClosed = false

  /** @internal Use `agent.services`. */
  constructor(context: RegistryContext) {
    this.#context = context
    this.#registry = new Registry(context)
  }

  /** @internal Publishes the node's metadata, its configured services and its saved services. */
  restore(): void {
    const { options } = this.#context
    this.#registry.restore(toDefinitions(options), options.nodeMeta ?? {})
  }

  /** @internal */
  stopChecks(): void {
    this.#registry.stopChecks()
  }

  /** @internal */
  close(listedMs?: number): Promise<void> {
    this.#isClosed = true
    return this.#registry.close(listedMs)
  }

  /**
   * Returns the registered services.
   *
   * @example
   * for (const { id, port } of agent.services.list()) console.log(id, port)
   */
  list(): readonly LocalService[] {
    return this.#registry.services()
  }

  /**
   * Returns the service with the given id, or undefined if it is not registered.
   *
   * @example
   * console.log(agent.services.get('web')?.port)
   */
  get(id: string): LocalService | undefined {
    return this.#registry.service(id)
  }

  /**
   * Returns the agent's checks, sorted by id. Pass a `serviceId` to get only the checks of that service. Pass `''` to
   * get only the node-level checks.
   *
   * @example
   * const failing = agent.services.checks('web').filter(({ status }) => status !== 'passing')
   */
  checks(serviceId?: string): readonly LocalCheck[] {
    return this.#registry.checks(serviceId).map(({ local }) => local)
  }

  /**
   * Returns the check with the given id, or undefined if it is not registered.
   *
   * @example
   * console.log(agent.services.check('service:web')?.output)
   */
  check(id: string): LocalCheck | undefined {
    return this.#registry.check(id)?.local
  }

  /**
   * Adds a service, or replaces the service with the same id. Replacing a service does not end its maintenance mode.
   * Checks with unchanged ids keep their status. Old checks that are missing from `definition` are removed, unless
   * `keepChecks` is set.
   *
   * @throws {HearsayError} `ERR_UNSUPPORTED` for a script check, unless `scriptChecks` is `'all'`.
   * @example
   * await agent.services.register({ name: 'worker', checks: [{ ttlMs: 30_000 }] })
   */
  async register(definition: ServiceDefinition, options: { readonly keepChecks?: boolean } = {}): Promise<void> {
    checkOptions(options, { keepChecks: 'boolean' })
    const { service, checks } = toService(definition)
    uniqueIds(checks, 'checks')
    const old = options.keepChecks ? [] : this.checks(service.id).filter(({ type }) => type !== 'maintenance')
    await this.#apply({ services: [service], checks, removedChecks: old.map(({ id }) => id) })
  }

  /**
   * Removes a service and its checks. A service from the configuration is registered again at the next reload or
   * restart.
   *
   * @returns Whether the service existed.
   * @example
   * await agent.services.deregister('web')
   */
  async deregister(id: string): Promise<boolean> {
    checkOptions({ id }, { id: 'string' })
    const exists = this.get(id) !== undefined
    await this.#apply({ removedServices: exists ? [id] : [] })
    return exists
  }

  /**
   * Adds a check to the node or to a registered service. It replaces any check with the same id.
   *
   * @throws {HearsayError} `ERR_NOT_FOUND` if the check's service is not registered; `ERR_UNSUPPORTED` if the
   *   check runs a script and `scriptChecks` is not `'all'`.
   * @example
   * await agent.services.registerCheck({ name: 'ssh', tcp: '127.0.0.1:22', intervalMs: 10_000 })
   */
  async registerCheck(definition: CheckDefinition): Promise<void> {
    const check = toCheck(definition)
    if (check.serviceId !== '') this.#assertService(check.serviceId)
    await this.#apply({ checks: [check] })
  }

  /**
   * Removes a check.
   *
   * @returns Whether the check was registered.
   * @example
   * await agent.services.deregisterCheck('ssh')
   */
  async deregisterCheck(id: string): Promise<boolean> {
    checkOptions({ id }, { id: 'string' })
    const exists = this.check(id) !== undefined
    await this.#apply({ removedChecks: exists ? [id] : [] })
    return exists
  }

  /**
   * Sets the status of a TTL check, and restarts its TTL.
   *
   * @throws {HearsayError} `ERR_NOT_FOUND` if no TTL check has that id.
   * @example
   * await agent.services.updateCheck('service:worker', 'passing', '3 jobs queued')
   */
  async updateCheck(id: string, status: HealthStatus, output = ''): Promise<void> {
    this.#assertOpen()
    checkOptions({ id, output }, { id: 'string', output: 'string' })
    if (!['passing', 'warning', 'critical'].includes(status)) reject(`Invalid check status: '${status}'`)
    const check = this.#registry.check(id)
    if (check?.definition.type !== 'ttl')
      throw new HearsayError('ERR_NOT_FOUND', `CheckID "${id}" does not have associated TTL`)
    check.heartbeat({ status, output })
    this.#registry.saveCheck(id)
    await this.#registry.flushed()
  }

  /**
   * Turns maintenance mode on or off for a service, or for the node if `serviceId` is omitted. Maintenance mode adds a
   * critical check.
   *
   * @throws {HearsayError} `ERR_NOT_FOUND`
   * @example
   * await agent.services.setMaintenance(true, { serviceId: 'web', reason: 'deploying' })
   */
  async setMaintenance(
    isEnabled: boolean,
    options: { readonly serviceId?: string | undefined; readonly reason?: string | undefined } = {},
  ): Promise<void> {
    if (typeof isEnabled !== 'boolean') reject('the first argument of setMaintenance() must be true or false')
    checkOptions(options, { serviceId: 'string', reason: 'string' })
    if (options.serviceId !== undefined) this.#assertService(options.serviceId)
    const check = maintenanceCheck(options.serviceId ?? '', truncate(options.reason ?? '', MAX_OUTPUT_BYTES))
    const { id } = check
    await this.#apply(isEnabled ? { checks: this.check(id) ? [] : [check] } : { removedChecks: [id] })
  }

  /**
   * Replaces the agent's `services`, `checks` and `nodeMeta` options, as a reload does. Checks keep their status.
   * Watchers are not notified of unchanged entries.
   *
   * @example
   * await agent.services.configure({ services: [{ name: 'web', port: 8080 }], nodeMeta: { rack: 'a' } })
   */
  async configure(options: Pick<ServiceOptions, 'services' | 'checks' | 'nodeMeta'>): Promise<void> {
    await this.reload(options)
  }

  /**
   * @internal Like {@link configure}, but calls `onAccepted` before making any change. If `onAccepted` throws, nothing
   * changes.
   */
  async reload(options: ServiceOptions, onAccepted?: () => void): Promise<void> {
    this.#assertOpen()
    if (typeof options !== 'object' || (options as unknown) === null) reject('configure() needs an object')
    const definitions = toDefinitions({ ...options, scriptChecks: this.#context.options.scriptChecks })
    this.#registry.configure(definitions, options.nodeMeta ?? {}, onAccepted)
    await this.#registry.flushed()
  }

  #apply(change: Change): Promise<void> {
    this.#assertOpen()
    if (this.#context.options.scriptChecks !== 'all' && change.checks?.some(({ type }) => type === 'script')) {
      const advice = 'define the check in the configuration, and set scriptChecks to "local"'
      throw new HearsayError('ERR_UNSUPPORTED', `Scripts are disabled on this agent from remote calls; ${advice}`)
    }
    this.#registry.apply(change)
    return this.#registry.flushed()
  }

  #assertService(id: string): void {
    if (this.get(id) === undefined) throw new HearsayError('ERR_NOT_FOUND', `ServiceID "${id}" does not exist`)
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the agent has stopped')
  }
}
