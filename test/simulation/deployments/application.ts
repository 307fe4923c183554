import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  createProbes,
  type HearsayNode,
  type Probes,
  type ReplicatedStore,
} from '../../../packages/hearsay/src/index.ts'
import { shardedMap, store } from '../../../packages/hearsay/src/plugins.ts'
import type { VirtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import type { Entry, Observation } from '../../features/ring/history.ts'
import { ShardingWorkload, shardingPlugins } from '../../features/ring/workload.ts'
import type { MapHistory } from '../../features/sharded-map/history.ts'
import { MapWorkload } from '../../features/sharded-map/workload.ts'
import { SECOND } from '../whole-node/plan.ts'
import type { Layout } from './layout.ts'

type Plugins = [ReturnType<typeof store>, ReturnType<typeof shardedMap>, ...ReturnType<typeof shardingPlugins>]

/** Returns the plugins that the application needs. */
export const applicationPlugins = (): Plugins => [store(), shardedMap(), ...shardingPlugins()]

export type ApplicationNode = HearsayNode<Plugins>

/** The operations of a run's processes, and their results. */
export interface History {
  readonly applications: Application[]
  /** The keys of the acknowledged writes, each with the time of its acknowledgment. */
  readonly writes: Map<string, number>
  readonly sharding: Entry[]
  readonly map: MapHistory | undefined
  readonly violations: string[]
}

const RING_KEYS = 12
/** A write that is this recent when a process starts counts as concurrent, so its `ready()` may lack it. */
export const CONCURRENT_MS: number = SECOND
/** The shares of its 25 seconds that `handleShutdown()` gives to the running requests and to `leave()`. */
const DRAIN_MS = 12.5 * SECOND
const LEAVE_TIMEOUT_MS = 7.5 * SECOND

/** One process, written as the production checklist says. It has a store, a cache, a quorum ring and a singleton. */
export class Application {
  readonly node: ApplicationNode
  readonly client: number
  readonly sharding: ShardingWorkload
  readonly map: MapWorkload | undefined
  state: 'running' | 'stopping' | 'ended' = 'running'
  isStoreReady = false
  readonly #net: VirtualNetwork
  readonly #layout: Layout
  readonly #history: History
  readonly #flags: ReplicatedStore
  readonly #probes: Probes
  readonly #requests = new Set<Promise<unknown>>()
  #writes = 0

  static async open(
    net: VirtualNetwork,
    layout: Layout,
    history: History,
    node: ApplicationNode,
  ): Promise<Application> {
    const flags = await node.store('flags', layout.isDurable ? { durable: '/flags' } : {})
    return new Application(net, layout, history, node, flags)
  }

  private constructor(
    net: VirtualNetwork,
    layout: Layout,
    history: History,
    node: ApplicationNode,
    flags: ReplicatedStore,
  ) {
    this.node = node
    this.client = history.applications.push(this) - 1
    this.#net = net
    this.#layout = layout
    this.#history = history
    this.#flags = flags
    this.sharding = new ShardingWorkload(node, {
      client: this.client,
      keys: RING_KEYS,
      requireQuorum: true,
      now: () => net.now,
      sleep: (ms) => net.sleep(ms),
      record: (observation) => this.#record(observation),
    })
    this.map = history.map && new MapWorkload(node, history.map, this.client, () => net.now)
    this.#probes = createProbes(node, {
      waitFor: [flags, ...this.sharding.handles, ...(this.map ? [this.map.handle] : [])],
    })
    const before = net.now - CONCURRENT_MS
    const onReady = (): void => {
      this.isStoreReady = true
      const missing = this.missingWrites(before)
      if (missing.length > 0) this.#violation(`ready() resolved without ${missing.length} acknowledged writes`)
    }
    flags.ready({ timeoutMs: Infinity }).then(onReady, () => {})
  }

  /** Whether `/readyz` answers 200. */
  get isReady(): boolean {
    // The middleware is much cheaper than a `Response`.
    let status = 0
    const response = { writeHead: (code: number) => ({ end: () => (status = code) }) }
    this.#probes({ url: '/readyz' } as IncomingMessage, response as unknown as ServerResponse, () => {})
    return this.state === 'running' && status === 200
  }

  /** Returns what an operator can see: the answer of `/readyz`, and the findings. */
  async describe(): Promise<string> {
    const findings = this.node.findings().map(({ code, message }) => `${code} ${message}`)
    return `${this.node.name}: ${[(await this.#probes.ready().text()).trim(), ...findings].join('; ')}`
  }

  /** Returns the keys that were acknowledged before a time, and that this replica lacks. */
  missingWrites(before: number): string[] {
    return [...this.#history.writes].flatMap(([key, at]) =>
      at < before && this.#flags.get(key) === undefined ? key : [],
    )
  }

  /** Serves some requests. A deployment that must survive crashes waits for a second copy of each write. */
  serve(random: () => number): void {
    const key = `${this.client}.${this.#writes++}`
    const { isGraceful } = this.#layout
    const write = this.#flags.set(key, 'on', { replicas: isGraceful ? 1 : 2 }).then(
      () => this.state === 'ended' || this.#history.writes.set(key, this.#net.now),
      (error: unknown) => isGraceful && this.#violation(`a write failed: ${String(error)}`),
    )
    const cached = this.sharding.cache.act(random).catch((error: unknown) => {
      if (this.state !== 'ended') this.#violation(`the cache failed: ${String(error)}`)
    })
    const all = Promise.all([write, cached, this.sharding.request(random), this.map?.act(random, 4)]).finally(() =>
      this.#requests.delete(all),
    )
    this.#requests.add(all)
  }

  /** Shuts down, as on SIGTERM. Resolves to the descriptions of the state that found no other member. */
  async terminate(): Promise<string[]> {
    this.state = 'stopping'
    await Promise.race([Promise.all(this.#requests), this.#net.sleep(DRAIN_MS)])
    const leave = () => this.sharding.leave(() => this.node.leave({ timeoutMs: LEAVE_TIMEOUT_MS }))
    const { unconfirmed } = await (this.map?.leave(leave) ?? leave())
    this.state = 'ended'
    return unconfirmed.map(({ kind, name, reason }) => `${kind} "${name}" (${reason})`)
  }

  /** Records that the process will never run again. */
  onKilled(): void {
    this.#record({ type: 'killed' })
    this.map?.onKilled()
    this.state = 'ended'
  }

  #record(observation: Observation): void {
    if (this.state !== 'ended') this.#history.sharding.push({ ...observation, client: this.client, at: this.#net.now })
  }

  #violation(text: string): void {
    this.#history.violations.push(`${this.node.name} at ${(this.#net.now / SECOND).toFixed(3)} s: ${text}`)
  }
}
