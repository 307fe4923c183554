import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Finding, HearsayNode } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import type { CatalogApi, FederationApi } from 'hearsay/plugins'
import type { DatacenterImport } from 'hearsay/unstable/admin'
import { ApiServer } from './api-server.ts'
import { API_SERVICE, identify, isExported } from './export.ts'
import { Exporter } from './exporter.ts'
import { planImports } from './import.ts'
import { ObjectCache } from './object-cache.ts'
import { type ClusterState, isManaged, keyOf, type KubeService, type KubeSlice, serviceKeyOf } from './objects.ts'
import type { KubernetesSettings } from './options.ts'
import { problem } from './problems.ts'
import { Rivals } from './rivals.ts'
import { readSources, type Source } from './sources.ts'
import { Writer } from './writer.ts'

/** The parts of the agent's node that the controller uses. */
export type CatalogNodeApi = CatalogApi & FederationApi & Pick<HearsayNode, 'name' | 'member' | 'members'>

/** The agents in a Kubernetes cluster find each other by registering a catalog service with this name. */
const AGENTS = 'hearsay-kubernetes'
const BATCH_MS = 100
const HANDOVER_MS = 500
const TICK_MS = 2000
/**
 * How long to wait before trusting an empty service list. The list could be empty only because the catalog is still
 * syncing.
 */
const SETTLE_MS = 5000
const MAX_PROBLEMS = 50

/** Starts a controller that runs until the signal aborts. Returns without waiting for the API server. */
export async function startController(
  node: CatalogNodeApi,
  settings: KubernetesSettings,
  warn: (problem: Finding) => void,
  signal: AbortSignal,
): Promise<Controller> {
  setMaxListeners(0, signal) // one for each request
  const api = await ApiServer.configure(settings.kubeconfig, signal)
  return new Controller(node, settings, warn, api, signal)
}

/**
 * Keeps the catalog and a Kubernetes cluster in sync. It reconciles them whenever either changes, and also
 * periodically.
 */
export class Controller {
  problems: readonly Finding[] = []
  readonly #node: CatalogNodeApi
  readonly #settings: KubernetesSettings
  readonly #warn: (problem: Finding) => void
  readonly #signal: AbortSignal
  readonly #exporter: Exporter
  readonly #writer: Writer
  readonly #services = new ObjectCache<KubeService>('services', (service) => {
    if (service === undefined || isExported(service) || keyOf(service) === API_SERVICE) this.#onClusterChange()
    else this.#schedule()
  })
  readonly #slices = new ObjectCache<KubeSlice>('endpointslices', (slice) => {
    const service = slice && this.#services.objects.get(serviceKeyOf(slice))
    if (slice === undefined || (service !== undefined && isExported(service))) this.#onClusterChange()
    else if (isManaged('endpointslices', slice)) this.#schedule()
  })
  readonly #rivals: Rivals
  /**
   * For each import source, the time when this agent starts to trust the source's service list. An empty list is
   * trusted only after a delay, because the catalog might still be syncing.
   */
  readonly #trustedAt = new Map<string, number>()
  #remote: readonly DatacenterImport[] = []
  #staleSince: ReadonlyMap<string, number> = new Map()
  #isExportDue = true
  #wasReady = false
  #reconciledAt = 0
  #timer: NodeJS.Timeout | undefined
  #delayMs = BATCH_MS

  constructor(
    node: CatalogNodeApi,
    settings: KubernetesSettings,
    warn: (problem: Finding) => void,
    api: ApiServer,
    signal: AbortSignal,
  ) {
    this.#node = node
    this.#settings = settings
    this.#warn = warn
    this.#signal = signal
    this.#exporter = new Exporter(node.catalog, settings.expireAfterMs)
    this.#rivals = new Rivals(node, settings.expireAfterMs / 2)
    this.#writer = new Writer(api, () => this.#schedule())
    if (signal.aborted) return
    const unsubscribe = node.catalog.view.subscribe(() => this.#schedule())
    const ticker = setInterval(() => this.#tick(), Math.ceil(Math.min(TICK_MS, settings.expireAfterMs / 10)))
    signal.addEventListener('abort', () => {
      unsubscribe()
      clearInterval(ticker)
      clearTimeout(this.#timer)
    })
    void this.#services.follow(api, signal)
    void this.#slices.follow(api, signal)
    void this.#followFederation()
  }

  /**
   * Hands the export of this Kubernetes cluster's services over to another agent. If there is no such agent, the
   * exported services are removed from the catalog when this agent leaves. A restart of the agent does not remove them.
   */
  async leave(): Promise<void> {
    this.#node.catalog.deregister(AGENTS)
    if (this.#others('export').length > 0) await sleep(HANDOVER_MS) // the others may be leaving too
    if (this.#others('export').length > 0) this.#node.catalog.deregisterNode(this.#cluster().name)
  }

  async #followFederation(): Promise<void> {
    for await (this.#remote of this.#node.federation.imports({ signal: this.#signal })) this.#schedule()
  }

  /** Schedules a reconciliation if one is needed to retry a write, expire endpoints or renew timestamps. */
  #tick(): void {
    const isWaiting = this.#isExportDue || this.#writer.hasPending || this.#staleSince.size > 0 || !this.#wasReady
    if (isWaiting || performance.now() - this.#reconciledAt >= this.#settings.expireAfterMs / 10) this.#schedule()
  }

  #onClusterChange(): void {
    this.#isExportDue = true
    this.#schedule()
  }

  #schedule(): void {
    if (this.#signal.aborted) return
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#reconciledAt = performance.now()
      const before = process.cpuUsage()
      this.#wasReady = this.#node.catalog.isReady
      try {
        this.#report(this.#reconcile(Date.now()))
      } catch (error) {
        this.#report([problem('ERR_KUBERNETES_API', `cannot reconcile: ${errorMessage(error)}`)])
      }
      const cpuMs = process.cpuUsage(before).user / 1000
      this.#delayMs = Math.ceil(Math.max(BATCH_MS, 2 * cpuMs)) // leaves time for gossip
    }, this.#delayMs)
  }

  #reconcile(now: number): Finding[] {
    const { catalog, name: self } = this.#node
    const settings = this.#settings
    const isCurrent = this.#services.isCurrent && this.#slices.isCurrent
    const state = { services: [...this.#services.objects.values()], slices: [...this.#slices.objects.values()] }
    const cluster = this.#cluster()
    const mayExport = isCurrent && catalog.isReady // the catalog says which port has each Service's name
    if (settings.export && mayExport && this.#isExportDue) this.#exporter.publish(cluster, state, now)
    if (!isCurrent || !this.#exporter.isCurrent) this.#exporter.retain(this.#others('export').length > 0, now)
    this.#isExportDue = !mayExport
    const tags = [...(this.#exporter.isCurrent ? ['export'] : []), ...(settings.import && isCurrent ? ['import'] : [])]
    catalog.register({ name: AGENTS, tags, meta: { cluster: cluster.name } })
    const errors = [this.#services.error, this.#slices.error].flatMap((error) =>
      error === undefined ? [] : [problem('ERR_KUBERNETES_API', error)],
    )
    if (!isCurrent) this.#staleSince = new Map()
    const imports = isCurrent
      ? this.#import(
          state,
          this.#others('import').some((name) => name < self),
          now,
        )
      : []
    return [...errors, ...this.#exporter.problems, ...imports]
  }

  /** Returns the names of the other healthy agents that have `role` in this Kubernetes cluster. */
  #others(role: 'export' | 'import'): string[] {
    const agents = this.#node.catalog.view
      .instances(AGENTS)
      .filter(({ meta }) => meta['cluster'] === this.#cluster().name)
    const working = agents.filter(({ tags, status }) => tags.includes(role) && status !== 'critical')
    return working.map(({ node }) => node.name).filter((name) => name !== this.#node.name)
  }

  #cluster(): ReturnType<typeof identify> {
    return identify(this.#services.objects.get(API_SERVICE))
  }

  /**
   * Imports services into Kubernetes, and returns the problems found. If importing is disabled, only reports conflicts.
   */
  #import(state: ClusterState, isStandby: boolean, now: number): Finding[] {
    const { view, isReady } = this.#node.catalog
    const { namespace, expireAfterMs, import: isImporter } = this.#settings
    const datacenters = this.#remote.flatMap(({ name, state: copy, services }) =>
      copy === 'current' && services !== undefined ? [readSources(name, [...services.values()].flat(), namespace)] : [],
    )
    if (isReady)
      datacenters.push(
        readSources(
          view.datacenter,
          view.nodes().flatMap(({ name }) => view.instancesOn(name)),
          namespace,
        ),
      )
    const local = `${view.datacenter}/catalog`
    const rivals = this.#rivals.observe(state.slices, now)
    const isKnown = ({ name, offers }: Source): boolean => {
      if (name === local && rivals.some(({ isPreferred }) => isPreferred || offers.length === 0)) return false
      if (offers.length > 0 || !name.endsWith('/catalog')) this.#trustedAt.set(name, now)
      // The catalog of a first node is ready and yet empty after its restart, until the other members have found it.
      else if (!this.#trustedAt.has(name) && (name !== local || this.#rivals.liveCount > 1))
        this.#trustedAt.set(name, now + SETTLE_MS)
      return now >= (this.#trustedAt.get(name) ?? Infinity)
    }
    const sources = datacenters.flatMap((datacenter) => datacenter.sources).filter(isKnown)
    const plan = planImports({ ...state, sources, now, expireAfterMs, staleSince: this.#staleSince })
    this.#staleSince = plan.staleSince
    if (!isImporter) return plan.problems.filter(({ code }) => code === 'ERR_KUBERNETES_CONFLICT')
    this.#writer.submit(this.#rivals.sign(plan.writes), isStandby, now)
    const splits = rivals.map(({ name }) => ({
      ...problem(
        'ERR_KUBERNETES_CONFLICT',
        `${local}: the importer ${name} also writes to this cluster, but is not a live member`,
      ),
      advice: 'restore gossip between the agents; meanwhile the one that sees more members imports the tagged services',
    }))
    return [...splits, ...plan.problems, ...datacenters.flatMap(({ problems }) => problems), ...this.#writer.problems]
  }

  /** Warns once about each problem, when it appears. */
  #report(all: Finding[]): void {
    const problems = all.slice(0, MAX_PROBLEMS)
    if (all.length > MAX_PROBLEMS)
      problems.push(problem('ERR_KUBERNETES_SKIPPED', `there are ${all.length - MAX_PROBLEMS} more problems`))
    const known = new Set(this.problems.map(({ message }) => message))
    this.problems = problems
    for (const one of problems) if (!known.has(one.message)) this.#warn(one)
  }
}
