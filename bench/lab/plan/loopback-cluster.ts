import { setTimeout as sleep } from 'node:timers/promises'
import type { SwimOptions } from '../../../packages/hearsay/src/membership/swim/options.ts'
import { freePorts } from '../../../test/support/free-ports.ts'
import type { Host, HostFactory } from './host.ts'
import { type HostEvent, monotonicMs, type NodeEndpoint, type SentTraffic } from './node-host.ts'

/** How to distribute real nodes over processes. */
export interface LoopbackOptions {
  readonly nodes: number
  /** The number of nodes that run in their own process and can therefore be killed. */
  readonly killableNodes: number
  /** The maximum number of nodes in each of the other processes. */
  readonly perProcess: number
  readonly swim: Partial<SwimOptions>
  readonly loss: number
  readonly createHost: HostFactory
  readonly signal: AbortSignal
}

const OPEN_TIMEOUT_MS = 60_000

/** A wait for one event from each of a set of nodes. */
interface EventWaiter {
  readonly pending: Set<string>
  readonly type: HostEvent['type']
  readonly subject: string
  readonly resolve: (at: number) => void
}

/** A process and the nodes that run in it. */
interface HostProcess {
  host: Host
  readonly endpoints: readonly NodeEndpoint[]
}

/** A cluster of real nodes in several processes, communicating over UDP and TCP on loopback. */
export class LoopbackCluster implements AsyncDisposable {
  /** The number of times a live member was reported as failed. */
  falseDeaths = 0
  readonly #options: LoopbackOptions
  readonly #processes: HostProcess[] = []
  readonly #dead = new Set<string>()
  readonly #waiters = new Set<EventWaiter>()

  private constructor(options: LoopbackOptions) {
    this.#options = options
  }

  /** Starts the nodes and waits until every node knows all members. */
  static async open(options: LoopbackOptions): Promise<LoopbackCluster> {
    const cluster = new LoopbackCluster(options)
    try {
      await cluster.#open()
      return cluster
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map(({ host }) => host.kill()))
  }

  /** The names of all nodes, with the killable ones first. */
  get names(): string[] {
    return this.#processes.flatMap(({ endpoints }) => endpoints.map(({ name }) => name))
  }

  /** Returns the address of a node. */
  addressOf(node: string): string {
    return `127.0.0.1:${this.#endpointOf(node).port}`
  }

  /** Returns the total traffic sent by all nodes so far. */
  async sent(): Promise<SentTraffic> {
    const all = (await this.#requestAll({ type: 'traffic' })) as SentTraffic[]
    const total = (select: (sent: SentTraffic) => number): number => all.reduce((sum, one) => sum + select(one), 0)
    return { packets: total((one) => one.packets), bytes: total((one) => one.bytes) }
  }

  /** Sends a user event and returns the milliseconds until the last node received it, or `timeoutMs` on timeout. */
  async fire(node: string, event: string, bytes: number, timeoutMs: number): Promise<number> {
    const received = this.#await('event', event, node, timeoutMs)
    const firedAt = await this.#processOf(node).host.request({ type: 'fire', node, event, bytes })
    return (await received) - (firedAt as number)
  }

  /** Blocks or unblocks all traffic to and from a node, as if its host were down. */
  async silence(node: string, isSilent: boolean): Promise<void> {
    await this.#requestAll({ type: 'silence', address: this.addressOf(node), isSilent }, node)
  }

  /**
   * Kills the process of a killable node. Returns the time at which the last survivor reported the failure, or the
   * deadline.
   */
  async kill(node: string, timeoutMs: number): Promise<number> {
    const known = this.#await('fail', node, node, timeoutMs)
    this.#dead.add(node)
    await this.#processOf(node).host.kill()
    return known
  }

  /**
   * Restarts a killed node in a new process, and resolves when all nodes have reported its join.
   *
   * @throws {Error} If that takes longer than `timeoutMs`.
   */
  async restart(node: string, timeoutMs: number): Promise<void> {
    const hostProcess = this.#processOf(node)
    const deadline = monotonicMs() + timeoutMs
    const back = this.#await('join', node, node, timeoutMs)
    this.#dead.delete(node)
    hostProcess.host = this.#newHost()
    await this.#startNodes(hostProcess)
    if ((await back) >= deadline)
      throw new Error(`timed out after ${timeoutMs} ms waiting for all nodes to see ${node} rejoin`)
  }

  async #open(): Promise<void> {
    const { nodes, killableNodes, perProcess } = this.#options
    const endpoints = (await freePorts(nodes)).map((port, i) => ({ name: `n${i}`, port }))
    const groups = endpoints.slice(0, killableNodes).map((endpoint) => [endpoint])
    for (let i = killableNodes; i < nodes; i += perProcess) groups.push(endpoints.slice(i, i + perProcess))
    const deadline = monotonicMs() + OPEN_TIMEOUT_MS
    const seen = endpoints.map(({ name }) => this.#await('join', name, name, OPEN_TIMEOUT_MS, endpoints))
    for (const group of groups) this.#processes.push({ host: this.#newHost(), endpoints: group })
    for (const hostProcess of this.#processes) await this.#startNodes(hostProcess)
    const last = Math.max(...(await Promise.all(seen)))
    if (last >= deadline) throw new Error(`timed out after ${OPEN_TIMEOUT_MS} ms waiting for the cluster to form`)
  }

  #newHost(): Host {
    return this.#options.createHost((event) => this.#onEvent(event))
  }

  async #startNodes({ host, endpoints }: HostProcess): Promise<void> {
    const { swim, loss } = this.#options
    const seeds = this.#processes.flatMap((other) => other.endpoints.slice(0, 1)).slice(-3)
    await host.request({ type: 'open', endpoints, join: seeds.map(({ name }) => this.addressOf(name)), swim, loss })
  }

  /** Resolves with the time at which the last node reported the event, or with the deadline on timeout. */
  async #await(
    type: HostEvent['type'],
    subject: string,
    except: string,
    timeoutMs: number,
    endpoints: readonly NodeEndpoint[] = this.#processes.flatMap((hostProcess) => hostProcess.endpoints),
  ): Promise<number> {
    const { signal } = this.#options
    const pending = new Set(endpoints.map(({ name }) => name).filter((name) => name !== except))
    const reported = new Promise<number>((resolve) => this.#waiters.add({ pending, type, subject, resolve }))
    const limit = new AbortController()
    const timeout = sleep(timeoutMs, monotonicMs() + timeoutMs, { signal: AbortSignal.any([limit.signal, signal]) })
    try {
      return await Promise.race([reported, timeout])
    } finally {
      limit.abort()
      timeout.catch(() => {})
    }
  }

  #onEvent({ type, reporter, subject, at }: HostEvent): void {
    if (type === 'fail' && !this.#dead.has(subject) && !this.#dead.has(reporter)) this.falseDeaths++
    for (const waiter of this.#waiters) {
      if (waiter.type !== type || waiter.subject !== subject || !waiter.pending.delete(reporter)) continue
      if (waiter.pending.size > 0) continue
      this.#waiters.delete(waiter)
      waiter.resolve(at)
    }
  }

  #requestAll(command: Parameters<Host['request']>[0], except?: string): Promise<unknown[]> {
    const hosts = this.#processes.filter(({ endpoints }) => !endpoints.some(({ name }) => name === except))
    return Promise.all(hosts.map(({ host }) => host.request(command)))
  }

  #processOf(node: string): HostProcess {
    const found = this.#processes.find(({ endpoints }) => endpoints.some(({ name }) => name === node))
    if (found === undefined) throw new Error(`unknown node ${node}`)
    return found
  }

  #endpointOf(node: string): NodeEndpoint {
    return this.#processOf(node).endpoints.find(({ name }) => name === node) as NodeEndpoint
  }
}
