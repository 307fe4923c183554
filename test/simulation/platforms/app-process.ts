import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { lifecycleOf } from '../../../packages/hearsay/src/node/leave.ts'
import { createProbes, type Probes } from '../../../packages/hearsay/src/platform/lifecycle/probes.ts'
import type { ShardedMap, shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import type { MemoryDisk, VirtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { SECOND } from '../whole-node/plan.ts'
import type { Host } from './host.ts'

/** The time between SIGTERM and SIGKILL that every recipe allows. */
const GRACE_PERIOD_MS = 30 * SECOND
/** The limits of `handleShutdown()`: for the open requests, and from the signal to the end of the handover. */
const DRAIN_MS = 7 * SECOND
const HANDOVER_MS = 21 * SECOND
const DRAIN_POLL_MS = 100

/** The node of the application. */
export type AppNode = HearsayNode<[ReturnType<typeof shardedMap>]>

/** The settings that a platform gives a process. Every other option of the node has its default. */
export interface Environment {
  readonly join: readonly string[]
  readonly zone: string | undefined
  /** The file system of the data directory, or undefined for a process without one. */
  readonly disk: MemoryDisk | undefined
  readonly isWitness?: boolean
  /** Returns the addresses of a name, or undefined if no name server answers. */
  lookUp(name: string): readonly string[] | undefined
}

/** Where a process runs. */
export interface Place {
  readonly host: Host
  readonly ip: string
  /** The latest process in this place, and whether it runs. */
  readonly process: AppProcess | undefined
  readonly isRunning: boolean
}

/** The network below a process, and the observers of its end. */
export interface Kernel {
  readonly net: VirtualNetwork
  beforeExit(process: AppProcess): void
  afterExit(process: AppProcess): void
}

/** The end of a process. Only `power` closes no connection. */
export interface Exit {
  readonly at: number
  readonly cause: 'shutdown' | 'kill' | 'power'
}

/** One process of an application that keeps its state in a sharded map. It serves its probes from the start. */
export class AppProcess {
  readonly instance: Place
  readonly node: AppNode
  /** Undefined on a witness. */
  readonly map: ShardedMap<number> | undefined
  readonly disk: MemoryDisk | undefined
  readonly startedAt: number
  /** The times of the map's `loss` events. */
  readonly lossReports: number[] = []
  /** The codes of the node's warnings. */
  readonly warnings: Set<string> = new Set()
  /** When the map first became ready. */
  readyAt: number = Infinity
  /** When the process got SIGTERM. */
  signaledAt: number = Infinity
  exit: Exit | undefined
  isHung = false
  readonly #kernel: Kernel
  readonly #probes: Probes
  #isListening = true
  #openRequests = 0
  /** The callbacks that wait for the end of a hang. */
  #backlog: (() => void)[] = []

  constructor(kernel: Kernel, instance: Place, node: AppNode, { disk, isWitness }: Environment) {
    const { net } = kernel
    this.#kernel = kernel
    this.instance = instance
    this.node = node
    this.disk = disk
    this.startedAt = net.now
    this.map = isWitness === true ? undefined : node.shardedMap<number>('sessions')
    this.#probes = createProbes(node, { waitFor: this.map === undefined ? [] : [this.map] })
    node.on('warning', ({ code }) => this.warnings.add(code))
    node.once('close', () => this.isStopping || net.setTimeout(() => this.kill(), 0))
    this.map?.on('loss', () => this.lossReports.push(net.now))
    this.map?.ready({ timeoutMs: Infinity }).then(
      () => (this.readyAt = net.now),
      () => {},
    )
  }

  get isRunning(): boolean {
    return this.exit === undefined
  }

  get isStopping(): boolean {
    return this.signaledAt < Infinity
  }

  /** Whether the HTTP port accepts connections, as it also does during a hang. */
  get isListening(): boolean {
    return this.isRunning && this.#isListening
  }

  /** Returns whether a probe passes, or undefined while the process hangs. */
  probe(path: '/livez' | '/readyz'): boolean | undefined {
    if (!this.isListening) return false
    if (this.isHung) return undefined
    return path === '/livez' ? this.#probes.live().ok : this.#probes.ready().ok
  }

  /** Runs a request's handler, after any hang. Resolves with false if the process ends before that. */
  async handle(handler: () => Promise<boolean>): Promise<boolean> {
    this.#openRequests++
    try {
      return (await this.#awake()) && (await handler())
    } finally {
      this.#openRequests--
    }
  }

  /** Blocks the event loop until {@link resume}. The kernel still accepts connections. */
  hang(): void {
    if (!this.isRunning || this.isHung) return
    this.isHung = true
    this.#kernel.net.pause(this.node)
  }

  resume(): void {
    if (!this.isRunning || !this.isHung) return
    this.isHung = false
    this.#kernel.net.resume(this.node)
    this.#releaseBacklog()
  }

  /**
   * Sends SIGTERM, and SIGKILL after the grace period.
   * @param delayMs - The option of `handleShutdown()`.
   */
  terminate(delayMs = 0): void {
    if (!this.isRunning || this.isStopping) return
    const { net } = this.#kernel
    this.signaledAt = net.now
    net.setTimeout(() => this.kill(), GRACE_PERIOD_MS)
    void this.#shutDown(delayMs)
  }

  /** Sends SIGKILL. */
  kill(): void {
    this.#end('kill')
  }

  losePower(): void {
    this.#end('power')
  }

  /** Follows the steps of `handleShutdown()`, which itself needs a real process. */
  async #shutDown(delayMs: number): Promise<void> {
    const { net } = this.#kernel
    if (!(await this.#awake())) return
    const handoverEnd = net.now + HANDOVER_MS
    const lifecycle = lifecycleOf(this.node)
    lifecycle.isStopping = true
    for (const step of lifecycle.beforeServers.values()) step(new AbortController().signal) // hands the vote over
    await net.sleep(delayMs)
    this.#isListening = false
    const drainEnd = net.now + DRAIN_MS
    while (this.#openRequests > 0 && net.now < drainEnd) await net.sleep(DRAIN_POLL_MS)
    if (!(await this.#awake())) return
    await this.node.leave({ timeoutMs: Math.max(1, handoverEnd - net.now) }).catch(() => {})
    this.#end('shutdown')
  }

  /** Resolves once the process no longer hangs, with whether it still runs. */
  async #awake(): Promise<boolean> {
    while (this.isRunning && this.isHung) await new Promise<void>((resolve) => this.#backlog.push(resolve))
    return this.isRunning
  }

  #end(cause: Exit['cause']): void {
    if (!this.isRunning) return
    const { net } = this.#kernel
    this.#kernel.beforeExit(this)
    this.exit = { at: net.now, cause }
    if (cause === 'power') net.cutPower(this.node)
    else net.crash(this.node)
    this.#kernel.afterExit(this)
    this.#releaseBacklog()
  }

  #releaseBacklog(): void {
    for (const resolve of this.#backlog.splice(0)) resolve()
  }
}
