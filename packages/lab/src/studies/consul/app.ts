import type { HearsayNode, NodeOptions } from 'hearsay'
import {
  catalog,
  federation,
  type FederationOptions,
  type ServiceInstance,
  type ServiceRegistration,
} from 'hearsay/plugins'
import type { FederatedQuery } from 'hearsay/unstable'

type Plugins = [ReturnType<typeof catalog>, ReturnType<typeof federation>]

/** The node options for joining one gossip pool (LAN or WAN). */
type PoolOptions = Pick<NodeOptions, 'region' | 'label' | 'profile' | 'broadcasts'>

/** A member of a datacenter's LAN pool. */
export type DiscoveryNode = HearsayNode<Plugins>

/** The timer that health checks need. */
export interface Clock {
  /** Returns a function that cancels the timer. */
  setInterval(action: () => void, intervalMs: number): () => void
}

/** A service instance and its health check. */
export interface CheckedService extends Omit<ServiceRegistration, 'checks'> {
  /**
   * The health check. It throws or rejects if the instance is unhealthy. A check that takes longer than `intervalMs`
   * counts as failed.
   */
  check(this: void): unknown
  /** Default: 2000. */
  readonly intervalMs?: number
  /** The number of consecutive failures after which the instance is critical. Default: 3. */
  readonly failureThreshold?: number
}

/**
 * Returns the node options for a member of a datacenter's LAN pool. If `options.wan` is set, the member is a gateway.
 */
export function lanOptions(datacenter: string, options: FederationOptions = {}): PoolOptions & { plugins: Plugins } {
  const plugins: Plugins = [catalog({ datacenter }), federation(options)]
  return { region: datacenter, label: datacenter, broadcasts: false, plugins }
}

/** Returns the node options for the WAN pool. A gateway runs a second node to join this pool. */
export function wanOptions(datacenter: string): PoolOptions {
  return { region: datacenter, label: 'wan', profile: 'wan', broadcasts: false }
}

/**
 * Checks a service instance periodically, and keeps its entry in the catalog up to date. The instance is registered
 * after its first check. From then on, only status changes are gossiped.
 *
 * @returns A function that stops the checks and removes the instance.
 */
export function expose(node: DiscoveryNode, clock: Clock, options: CheckedService): () => void {
  const { check, intervalMs = 2000, failureThreshold = 3, ...service } = options
  let failures = failureThreshold // an instance that has never passed a check gets no requests
  let reported: 'passing' | 'critical' | undefined
  let isChecking = false
  let isStopped = false

  const report = (error?: string): void => {
    if (isStopped || node.isClosed) return cancel()
    failures = error === undefined ? 0 : failures + 1
    const status = failures < failureThreshold ? 'passing' : 'critical'
    if (status !== reported)
      node.catalog.register({ ...service, checks: [{ id: 'health', status, output: error?.slice(0, 1000) ?? '' }] })
    reported = status
  }
  const runCheck = async (): Promise<void> => {
    if (isChecking) return report('the check timed out')
    isChecking = true
    const error = await Promise.resolve()
      .then(check)
      .then(() => undefined, String)
    isChecking = false
    report(error)
  }
  const cancel = clock.setInterval(() => void runCheck(), intervalMs)
  void runCheck()
  return () => {
    isStopped = true
    cancel()
    if (!node.isClosed) node.catalog.deregister(service.id ?? service.name)
  }
}

/**
 * Balances requests over the healthy instances of a service. It uses the local instances if there are any, and
 * otherwise those of the nearest datacenter.
 */
export class LoadBalancer {
  #instances: readonly ServiceInstance[] = []
  #turn = 0

  /** Watches the service's instances until the node closes or the query's `signal` aborts. */
  constructor(node: DiscoveryNode, service: string, query: FederatedQuery = {}) {
    void this.#follow(node.federation.watch(service, query))
  }

  get instances(): readonly ServiceInstance[] {
    return this.#instances
  }

  /** Returns the next instance in round-robin order, or `undefined` if no healthy one is known. */
  pick(): ServiceInstance | undefined {
    return this.#instances[this.#turn++ % this.#instances.length]
  }

  async #follow(updates: ReturnType<DiscoveryNode['federation']['watch']>): Promise<void> {
    for await (const { instances } of updates) this.#instances = instances
  }
}
