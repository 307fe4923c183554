import { assertNotAborted, atLeast, choices, finite, hashText, HearsayError, integer, type Rules } from 'hearsay-common'
import { bindContext } from 'hearsay-common/io'
import type { Env } from '../core/env.ts'
import type { BaseNode } from '../node/base-node.ts'
import { type KeyPair, newCertificate, newKeyPair, type StrictOptions } from '../node/identity.ts'
import type { AnyPlugin, Plugin, PluginContext } from '../node/plugin.ts'
import { type NodePlan, startNode } from '../node/start-node.ts'
import { type HearsayNode, planNode, type PortableNodeOptions } from '../assembly/plan-node.ts'
import {
  applySchedule,
  checkSchedule,
  between,
  type Counters,
  type Fault,
  type FaultSchedule,
  type NetworkOptions,
  type SimOptions,
  Simulation,
  type Undo,
} from '../sim/index.ts'
import { type Latency, latencySampler } from '../sim/network/latency.ts'
import { NETWORK_DEFAULTS } from '../sim/network/network.ts'
import { Macrotasks } from './macrotasks.ts'
import { MemoryDisk } from './memory-disk.ts'
import { VirtualCrypto } from './virtual-crypto.ts'
import { VirtualHost } from './virtual-host.ts'
import { DATAGRAM_WIRE, type VirtualMachine, VirtualWorld } from './virtual-machine.ts'
import { VirtualTcp } from './virtual-tcp.ts'

/** Options for {@link virtualNetwork}. They include the options of the simulator's network model. */
export interface VirtualNetworkOptions<P extends readonly AnyPlugin[] = []>
  extends NetworkOptions,
    Pick<SimOptions, 'trace' | 'serviceMs' | 'driftPpm'> {
  /** The seed for all randomness. The same seed reproduces the same run. Default: 1. */
  readonly seed?: number
  /**
   * Extra one-way latency between nodes with different `region` options, in milliseconds. Pass a constant, or a
   * function of the two regions. The extra latency is added to `latency`. Nodes without a region are not affected.
   * Default: 0.
   */
  readonly regionLatencyMs?: RegionLatency
  /**
   * The maximum size of an IP packet in bytes, including 28 bytes of headers. Larger datagrams are lost. Default: no
   * limit.
   */
  readonly mtu?: number
  /**
   * How many bytes a TCP connection can buffer. When the buffer is full, the sender must wait for the receiver to read.
   * Default: 262144.
   */
  readonly sendBufferBytes?: number
  /**
   * Runs all nodes in strict mode. {@link VirtualNetwork.identity} supplies each node's default `strict` option. Nodes
   * without a `key` or `keyring` share a common key. Default: `false`.
   */
  readonly strict?: boolean
  /**
   * Checks the expensive invariants of each node after every step, in addition to the cheap ones that always run. A
   * violation makes `advance()` reject. It slows the simulation down, but does not change the run. Default: `false`.
   */
  readonly checkInvariants?: boolean
  /**
   * Plugins to install on every node. Each node's own `plugins` are installed afterward. If a name appears in both
   * lists, the node's own plugin is used. Default: none.
   */
  readonly plugins?: P
}

/** The options that describe a node's virtual machine. */
export interface VirtualMachineOptions {
  /**
   * The transport that the node uses. With `'tcp'`, it sends all packets over TCP and ignores datagrams. Default:
   * `'udp+tcp'`.
   */
  readonly transport?: 'udp+tcp' | 'tcp' | undefined
  /**
   * The source address of the node's packets, as `IP` or `IP:port`. Use it to simulate source NAT or a host with two
   * interfaces. Datagrams to that address reach the node. Default: the advertised address.
   */
  readonly sourceAddress?: string | undefined
  /** How far the machine's wall clock is ahead of `net.now`, in milliseconds. Default: 0. */
  readonly clockOffsetMs?: number | undefined
  /** The machine's disk. Pass a disk to provide files that must exist when the node starts. Default: an empty disk. */
  readonly disk?: MemoryDisk | undefined
}

/** The options of `createNode()`, except that options for the virtual machine replace the socket options. */
export type VirtualNodeOptions<P extends readonly AnyPlugin[] = []> = PortableNodeOptions<P> & VirtualMachineOptions

/**
 * The type of the node that `restart()` or `replace()` returns. `N` is the type of the old node, and `O` is the type of
 * the options. If `O` includes plugins, the new node has those plugins. Otherwise, the new node has type `N`.
 */
export type Successor<N, O, Base = HearsayNode> = O extends { readonly plugins: infer P extends readonly AnyPlugin[] }
  ? Extended<Base, P>
  : N

/** A node type with the network's plugins (from `Base`) and the node's own plugins `P`. */
type Extended<Base, P extends readonly AnyPlugin[]> = HearsayNode extends Base
  ? HearsayNode<P>
  : P extends readonly []
    ? Base
    : ExtendedNode<Base, P>

/** A node that has the plugins `P` in addition to those of `Base`. */
export type ExtendedNode<Base, P extends readonly AnyPlugin[]> = HearsayNode<P> & Base

/** Options for {@link VirtualNetwork.replace}. */
export type ReplaceOptions = VirtualNodeOptions<readonly AnyPlugin[]> & {
  /** Gives the new machine the address of the old one. Default: false. */
  readonly keepAddress?: boolean
}

type AnyNodeOptions = VirtualNodeOptions<readonly AnyPlugin[]>

/** The most recent process on a machine. */
interface Process {
  readonly host: VirtualHost
  /** The options with which the node is restarted. */
  options: AnyNodeOptions
  context?: PluginContext
  /** The node that the process runs. Undefined while the node is starting. */
  node: HearsayNode | undefined
}

const MACHINE_OPTION_RULES: Rules<VirtualMachineOptions> = {
  transport: choices('udp+tcp', 'tcp'),
  sourceAddress: 'string',
  clockOffsetMs: 'number',
  disk: 'object',
}

/** The size of the IPv4 and UDP headers. */
const HEADER_BYTES = 28
/** The number of nodes that {@link VirtualNetwork.createCluster} uses as seeds. */
const SEED_COUNT = 3
/** The failure detector events that count toward a fault's trigger. */
const TRIGGER_EVENTS = ['member-joined', 'member-suspected', 'member-refuted', 'member-gone'] as const

/**
 * Creates a simulated network for fast, deterministic tests. Its nodes run in virtual time, but use the production code
 * and wire format. The network also works in browsers and with fake timers.
 *
 * @throws {RangeError} If an option is invalid.
 * @example
 * const net = virtualNetwork({ seed: 1, loss: 0.05 })
 * const a = await net.createNode({ name: 'a' })
 * await net.createNode({ name: 'b', join: 'a' })
 * await net.until(() => a.members().length === 2)
 */
export function virtualNetwork<const P extends readonly AnyPlugin[] = []>(
  options: VirtualNetworkOptions<P> = {},
): VirtualNetwork<HearsayNode<P>> {
  return new VirtualNetwork(options)
}

/**
 * A simulated network whose clock moves only during {@link advance}, {@link settle} and {@link until}. Each node has its
 * own machine, with an address, a disk and a wall clock. Create one with {@link virtualNetwork}.
 *
 * @example
 * const net = virtualNetwork()
 * const a = await net.createNode({ name: 'a' })
 * const b = await net.createNode({ name: 'b', join: 'a' })
 * await net.settle(b.ready())
 * net.partition([a], [b])
 * await net.until(() => a.member('b')?.status === 'failed')
 */
export class VirtualNetwork<out Node extends HearsayNode = HearsayNode> {
  readonly #sim: Simulation
  readonly #world: VirtualWorld
  readonly #macrotasks = new Macrotasks()
  /** The processes, by machine index. */
  readonly #processes: Process[] = []
  readonly #hosts = new WeakMap<object, VirtualHost>()
  readonly #nodeListeners: ((node: HearsayNode, index: number) => void)[] = []
  readonly #isStrict: boolean
  readonly #plugins: readonly AnyPlugin[]
  #namesUsed = 0
  /**
   * Errors that no caller is waiting for: protocol bugs and failed scheduled restarts. `advance()` and similar methods
   * rethrow them.
   */
  readonly #failures: unknown[] = []

  constructor({
    regionLatencyMs,
    strict = false,
    checkInvariants = false,
    plugins = [],
    ...options
  }: VirtualNetworkOptions<readonly AnyPlugin[]>) {
    this.#plugins = plugins
    this.#isStrict = strict
    const { seed = 1, trace = 'hash', serviceMs, driftPpm = 0, mtu, sendBufferBytes = 262_144, ...network } = options
    const regionOf = (index: number): string | undefined => this.#processes[index]?.options.region
    if (regionLatencyMs !== undefined) network.latency = withRegionLatency(network.latency, regionLatencyMs, regionOf)
    const cpu = serviceMs === undefined ? {} : { serviceMs }
    this.#sim = new Simulation({ seed, trace, driftPpm, network, wire: DATAGRAM_WIRE, ...cpu })
    const tcp = new VirtualTcp(this.#sim, integer(sendBufferBytes, 1, 'sendBufferBytes'), 'bandwidth' in network)
    const maxPacketBytes = mtu === undefined ? Number.POSITIVE_INFINITY : integer(mtu, HEADER_BYTES, 'mtu')
    this.#world = new VirtualWorld(tcp, maxPacketBytes - HEADER_BYTES)
    this.#world.checksInvariants = checkInvariants
    this.#sim.onCrash(({ index }) => {
      const process = this.#processes[index] as Process
      const { host, node } = process
      this.#processes[index] = { host, options: process.options, node: undefined } // releases the node
      host.onExit()
      node?.close().catch(() => {}) // only ends the node's promises and streams: its network and disk are gone
    })
  }

  /** The virtual time since the network was created, in milliseconds. */
  get now(): number {
    return this.#sim.now
  }

  /** A hash of the run so far, as 16 hexadecimal digits. Identical runs have identical hashes. */
  get traceHash(): string {
    return this.#sim.traceHash
  }

  /** The traffic of the whole network so far. `streamsOpened` and `streamsFailed` count TCP connections. */
  get counters(): Readonly<Counters> {
    return this.#sim.counters
  }

  /**
   * The underlying simulator, which provides traces, invariants, custom network rules and machine states. It identifies
   * machines by {@link indexOf}. Do not run the simulator directly, because promise callbacks would not run.
   */
  get simulation(): Simulation {
    return this.#sim
  }

  /** The nodes that have started and are not closed, in the order in which their machines were created. */
  get nodes(): readonly Node[] {
    return this.#processes.flatMap(({ node }) => (node === undefined || node.isClosed ? [] : [node as Node]))
  }

  /**
   * The operator's key pair, which signs the certificates in this network. The keys are simulated, so they work only in
   * a virtual network.
   */
  get operator(): KeyPair {
    return newKeyPair(cryptoFor('operator'))
  }

  /**
   * Returns the `strict` option for a node: a key, and a certificate from {@link operator}. Signatures are simulated,
   * so keys from `createKeyPair()` do not work in a virtual network.
   *
   * @param version - Each version gives a different key for the same name. Default: 0.
   * @example
   * await net.restart(b, { strict: net.identity('b', 1) })
   */
  identity(name: string, version = 0): StrictOptions {
    const { operator } = this
    const crypto = cryptoFor(`${version} ${name}`)
    const { publicKey, privateKey } = newKeyPair(crypto)
    const certificate = newCertificate(crypto, { name, publicKey, operatorKey: operator.privateKey })
    return { privateKey, certificate, operators: [operator.publicKey] }
  }

  /**
   * Creates a node on a new machine. The `join` option accepts node names as well as addresses. The node joins when
   * virtual time next advances. The default names are `node-1`, `node-2` and so on.
   *
   * @throws {HearsayError} If an option is invalid. The errors are those of the top-level `createNode()`.
   * @example
   * const b = await net.createNode({ name: 'b', join: 'a', tags: { role: 'worker' } })
   */
  async createNode<const P extends readonly AnyPlugin[] = []>(
    options: VirtualNodeOptions<P> = {},
  ): Promise<Extended<Node, P>> {
    return (await this.#start(undefined, options)) as Extended<Node, P>
  }

  /**
   * Creates nodes that already know each other. This is much faster than joining, and takes no virtual time. If one of
   * these nodes restarts, it rejoins the cluster using its `join` option. By default, it contacts the first three
   * nodes.
   *
   * @param options - The options for all nodes. You can also pass a function that takes a node's index (starting at 0)
   *   and returns its options.
   * @throws {HearsayError} For invalid options, like {@link createNode}.
   * @example
   * const nodes = await net.createCluster(100, (i) => ({ zone: `zone-${i % 3}` }))
   */
  async createCluster<const P extends readonly AnyPlugin[] = []>(
    size: number,
    options: VirtualNodeOptions<P> | ((position: number) => VirtualNodeOptions<P>) = {},
  ): Promise<Extended<Node, P>[]> {
    integer(size, 0, 'size')
    const nodes: Extended<Node, P>[] = []
    for (let i = 0; i < size; i++)
      nodes.push(await this.createNode(typeof options === 'function' ? options(i) : options))
    const processes = nodes.map((node) => this.#processes[this.indexOf(node)] as Process)
    const join = nodes.slice(0, SEED_COUNT).map(({ name }) => name)
    for (const process of processes) process.options = { join, ...process.options }
    const contexts = processes.map(({ context }) => context as PluginContext)
    const clusterId = Math.min(...contexts.map((context) => context.clusterId.value || Number.POSITIVE_INFINITY))
    for (const context of contexts) context.clusterId.merge(clusterId)
    introduce(contexts)
    return nodes
  }

  /**
   * Adds a listener that is called whenever a node starts, including when a fault schedule restarts a node. Use it to
   * attach your application to each new node.
   *
   * @example
   * net.onNode((node) => node.on('fail', (member) => console.log(`${node.name}: ${member.name} failed`)))
   */
  onNode(listener: (node: Node, index: number) => void): void {
    this.#nodeListeners.push((node, index) => listener(node as Node, index))
  }

  /**
   * Returns the index of a node's machine, starting at 0. Fault schedules and traces identify machines by this index.
   *
   * @example
   * net.applyFaults([{ kind: 'pause', at: 1000, durationMs: 5000, nodes: [net.indexOf(b)] }])
   */
  indexOf(node: BaseNode): number {
    return this.#hostOf(node).machine.simNode.index
  }

  /**
   * Returns the node that is running on a machine, or `undefined` if there is none.
   *
   * @example
   * net.nodeAt(0)?.sendEvent('deploy')
   */
  nodeAt(index: number): Node | undefined {
    const node = this.#processes[index]?.node
    return node?.isClosed === false ? (node as Node) : undefined
  }

  /**
   * Advances virtual time by `ms` milliseconds, rounded to microseconds. If a promise settles meanwhile, the code that
   * awaits it continues at the end of that virtual millisecond.
   *
   * @param isDone - A callback that returns `true` to stop advancing. It is called after each virtual millisecond in
   *   which something happened.
   * @example
   * await net.advance(30_000)
   */
  async advance(ms: number, isDone?: () => boolean): Promise<void> {
    const deadline = this.now + finite(ms, 'ms')
    await this.#flush()
    await this.#runTo(deadline, isDone)
  }

  /**
   * Skips `ms` milliseconds of virtual time without running the nodes. Skipping days is as fast as skipping seconds.
   * Unlike a {@link pause}, the skip advances the nodes' clocks and counts toward their timeouts. Each overdue node
   * timer fires once when the simulation continues. A probe that was in flight can therefore time out.
   *
   * Timers created with {@link setTimeout} or {@link setInterval} still fire during the skip, at their scheduled times.
   *
   * @throws {RangeError} If `ms` is negative.
   * @example
   * net.crash(b)
   * await net.until(() => a.member('b')?.status === 'failed')
   * await net.fastForward(25 * 3_600_000)
   * await net.until(() => a.member('b') === undefined)
   */
  async fastForward(ms: number): Promise<void> {
    atLeast(finite(ms, 'ms'), 0, 'ms')
    await this.#flush()
    const hosts = this.#processes.map(({ host }) => host).filter(({ machine }) => machine.simNode.state === 'up')
    for (const { machine } of hosts) machine.simNode.pause()
    await this.#runTo(this.now + ms)
    for (const host of hosts) if (host.isRunning) host.resumeAfterSkip(ms)
  }

  /**
   * Advances virtual time until a promise settles, and returns its value or rethrows its error. Use it for every call
   * that waits for the network, because a plain `await` does not advance time.
   *
   * @param timeoutMs - The limit in virtual milliseconds. Default: 60000.
   * @throws {HearsayError} `ERR_TIMEOUT` if the promise has not settled in time.
   * @example
   * await net.settle(node.leave())
   */
  async settle<T>(promise: Promise<T>, timeoutMs = 60_000): Promise<T> {
    const watched = { isSettled: false }
    const mark = (): void => {
      watched.isSettled = true
    }
    promise.then(mark, mark)
    const deadline = this.now + timeoutMs
    await this.#flush()
    await this.#runTo(deadline, () => watched.isSettled)
    if (watched.isSettled) return promise
    throw new HearsayError('ERR_TIMEOUT', `the promise was not settled within ${timeoutMs} ms of virtual time`)
  }

  /**
   * Advances virtual time until `predicate` returns true.
   *
   * @param timeoutMs - The limit in virtual milliseconds. Default: 60000.
   * @param everyMs - The virtual milliseconds between two calls of the predicate. Default: 1.
   * @returns The virtual milliseconds that elapsed.
   * @throws {HearsayError} `ERR_TIMEOUT` if the predicate is still false at the limit.
   * @example
   * const elapsedMs = await net.until(() => a.member('b')?.status === 'failed')
   */
  async until(predicate: () => boolean, timeoutMs = 60_000, everyMs = 1): Promise<number> {
    atLeast(everyMs, 0.001, 'everyMs')
    const startedAt = this.now
    for (let isFirst = true; !predicate(); isFirst = false) {
      if (this.now - startedAt >= timeoutMs) {
        const message = `the condition was not met within ${timeoutMs} ms of virtual time: ${String(predicate)}`
        throw new HearsayError('ERR_TIMEOUT', message)
      }
      if (isFirst) await this.#flush()
      await this.#runTo(this.now + everyMs)
    }
    return this.now - startedAt
  }

  /**
   * Calls `action` after `delayMs` of virtual time. If `action` throws, the call that is advancing time (such as {@link
   * advance}) rejects with that error.
   *
   * @returns A function that cancels the timer.
   * @example
   * const cancel = net.setTimeout(() => a.sendEvent('deploy'), 5000)
   */
  setTimeout(action: () => void, delayMs: number): () => void {
    return this.#sim.after(delayMs, bindContext(action)) // like a real timer
  }

  /**
   * Calls `action` every `intervalMs` of virtual time.
   *
   * @returns A function that cancels the timer.
   * @throws {RangeError} If the interval is below a microsecond.
   * @example
   * const cancel = net.setInterval(() => a.sendEvent('tick'), 1000)
   */
  setInterval(action: () => void, intervalMs: number): () => void {
    const tick = (): void => {
      cancel = this.setTimeout(tick, intervalMs)
      action()
    }
    let cancel = this.setTimeout(tick, atLeast(intervalMs, 0.001, 'intervalMs'))
    return () => cancel()
  }

  /**
   * Resolves after `ms` of virtual time. It does not advance time itself: the test must call {@link advance} meanwhile.
   *
   * @throws {HearsayError} `ERR_ABORTED` if the signal is aborted first.
   * @example
   * const worker = net.sleep(500).then(() => a.sendEvent('done'))
   * await net.settle(worker)
   */
  sleep(ms: number, { signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        cancel()
        reject(new HearsayError('ERR_ABORTED', 'the sleep was aborted'))
      }
      const cancel = this.setTimeout(() => {
        signal?.removeEventListener('abort', onAbort)
        resolve()
      }, ms)
      if (signal?.aborted === true) onAbort()
      else signal?.addEventListener('abort', onAbort, { once: true })
    })
  }

  /**
   * Blocks all traffic between two groups of nodes. TCP retransmits until the partition heals.
   *
   * @returns A function that heals this partition.
   * @example
   * const heal = net.partition([a, b], [c])
   * await net.advance(30_000)
   * heal()
   */
  partition(a: readonly BaseNode[], b: readonly BaseNode[]): Undo {
    return this.#sim.network.partition(this.#indexes(a), this.#indexes(b))
  }

  /**
   * Blocks traffic from `from` to `to`, but not in the opposite direction.
   *
   * @returns A function that heals this partition.
   * @example
   * const heal = net.partitionOneWay([a], [b])
   */
  partitionOneWay(from: readonly BaseNode[], to: readonly BaseNode[]): Undo {
    return this.#sim.network.partitionOneWay(this.#indexes(from), this.#indexes(to))
  }

  /**
   * Drops all UDP or all TCP traffic from `from` to `to`, like a firewall. An omitted list means all nodes.
   *
   * @returns A function that removes the rule.
   * @example
   * const undo = net.drop('udp', [a])
   */
  drop(protocol: 'udp' | 'tcp', from?: readonly BaseNode[], to?: readonly BaseNode[]): Undo {
    const rule = between(from && this.#indexes(from), to && this.#indexes(to), 'drop')
    return this.#sim.network.addRule((sender, receiver, channel) =>
      (channel === 'datagram') === (protocol === 'udp') ? rule(sender, receiver, channel) : 'pass',
    )
  }

  /**
   * Adds packet loss on the links from `from` to `to`. An omitted list means all nodes.
   *
   * @param probability - From 0 to 1.
   * @returns A function that removes the added loss.
   * @example
   * const undo = net.addLoss(0.3, [a])
   */
  addLoss(probability: number, from?: readonly BaseNode[], to?: readonly BaseNode[]): Undo {
    return this.#sim.network.addLoss(probability, from && this.#indexes(from), to && this.#indexes(to))
  }

  /**
   * Adds latency on the links from `from` to `to`. An omitted list means all nodes.
   *
   * @returns A function that removes the added latency.
   * @example
   * const undo = net.addLatency(80, [a], [b])
   */
  addLatency(latencyMs: number, from?: readonly BaseNode[], to?: readonly BaseNode[]): Undo {
    return this.#sim.network.addLatency(latencyMs, from && this.#indexes(from), to && this.#indexes(to))
  }

  /**
   * Removes all partitions and firewall rules, and any injected packet loss or latency.
   *
   * @example
   * net.heal()
   */
  heal(): void {
    this.#sim.network.heal()
  }

  /**
   * Resets all TCP connections of a node, at both ends.
   *
   * @example
   * net.resetConnections(b)
   */
  resetConnections(node: BaseNode): void {
    for (const socket of this.#hostOf(node).sockets) socket.reset()
  }

  /**
   * Pauses a node, like SIGSTOP: its timers stop and its input is queued.
   *
   * @example
   * net.pause(b)
   * await net.until(() => a.member('b')?.status === 'failed')
   */
  pause(node: BaseNode): void {
    this.#hostOf(node).machine.simNode.pause()
  }

  /**
   * Resumes a paused node.
   *
   * @example
   * net.resume(b)
   */
  resume(node: BaseNode): void {
    this.#hostOf(node).machine.simNode.resume()
  }

  /**
   * Blocks a node's event loop for `ms` of virtual time, as slow synchronous code would. This method returns at once.
   * The node's input, timers and output are delayed, and the node detects the lag.
   *
   * @throws {RangeError} If `ms` is negative.
   * @example
   * b.on('event', () => net.block(b, 200))
   */
  block(node: BaseNode, ms: number): void {
    this.#hostOf(node).block(atLeast(ms, 0, 'ms'))
  }

  /**
   * Holds back a node's incoming and outgoing packets. The node's timers keep running.
   *
   * @returns A function that releases the packets.
   * @example
   * const release = net.holdMessages(b)
   */
  holdMessages(node: BaseNode): Undo {
    return this.#hostOf(node).machine.simNode.holdMessages()
  }

  /**
   * Gives a node only a fraction of its CPU time. Each packet then takes `serviceMs / share` milliseconds to handle,
   * and incoming packets queue up.
   *
   * @param share - The fraction, above 0 and at most 1.
   * @returns A function that removes the limit.
   * @example
   * const undo = net.limitCpu(b, 0.001)
   */
  limitCpu(node: BaseNode, share: number): Undo {
    return this.#hostOf(node).machine.simNode.limitCpu(share)
  }

  /**
   * Moves the wall clock of a node's machine forward by `ms`. A negative `ms` moves it back. Timers are not affected.
   *
   * @example
   * net.jumpClock(b, -3_600_000)
   */
  jumpClock(node: BaseNode, ms: number): void {
    this.#hostOf(node).machine.clockOffsetMs += finite(ms, 'ms')
  }

  /**
   * Makes a node's wall clock and protocol timers run fast, or slow if `ppm` is negative.
   *
   * @param ppm - Parts per million, above -1,000,000.
   * @returns A function that ends the drift. The clock keeps the offset that it has gained.
   * @example
   * const undo = net.driftClock(b, 500)
   */
  driftClock(node: BaseNode, ppm: number): Undo {
    return this.#hostOf(node).machine.simNode.driftClock(ppm)
  }

  /**
   * Returns the disk of a node's machine.
   *
   * @example
   * net.disk(a).writeFile('/data/model.bin', 'weights')
   */
  disk(node: BaseNode): MemoryDisk {
    return this.#hostOf(node).machine.disk
  }

  /**
   * Kills a node's process, like SIGKILL. The node stops sending and writing, and its pending calls reject. Its machine
   * resets open connections, refuses new connections, and keeps everything that was written to files.
   *
   * @example
   * net.crash(b)
   */
  crash(node: BaseNode): void {
    this.#hostOf(node).close()
  }

  /**
   * Cuts the power of a node's machine. The disk loses all unsynced data. Unlike after a {@link crash}, the peers get
   * no connection reset or refusal, so their connections stay half-open.
   *
   * @example
   * net.cutPower(b)
   */
  cutPower(node: BaseNode): void {
    const { machine } = this.#hostOf(node)
    machine.isOn = false
    machine.simNode.crash()
    machine.disk.cutPower()
  }

  /**
   * Starts a new process on a node's machine, with the same address and disk. If the old process is still running, it
   * is killed first.
   *
   * @param options - Overrides of the node's options.
   * @returns The new node.
   * @example
   * net.crash(b)
   * await net.advance(10_000)
   * const restarted = await net.restart(b)
   */
  async restart<N extends BaseNode, const O extends AnyNodeOptions = object>(
    node: N,
    options?: O,
  ): Promise<Successor<N, O, Node>> {
    const { machine } = this.#hostOf(node)
    return (await this.#start(machine, { ...this.#optionsOf(machine), ...options })) as Successor<N, O, Node>
  }

  /**
   * Cuts the power of a node's machine, and starts a replacement node on a new machine. The replacement has the same
   * options and an empty disk.
   *
   * @param options - Overrides of the node's options. The new node gets a new name unless the overrides include `name`.
   * @returns The new node.
   * @example
   * const successor = await net.replace(b, { name: b.name, keepAddress: true })
   */
  async replace<N extends BaseNode, const O extends ReplaceOptions = object>(
    node: N,
    replacement?: O,
  ): Promise<Successor<N, O, Node>> {
    const { keepAddress, ...options }: ReplaceOptions = replacement ?? {}
    const { machine } = this.#hostOf(node)
    const { name: _, ...inherited } = this.#optionsOf(machine)
    this.cutPower(node)
    const target = keepAddress === true ? machine : undefined
    const fresh = target && { disk: new MemoryDisk(() => machine.wallClock()), clockOffsetMs: 0 }
    return (await this.#start(target, { ...inherited, ...fresh, ...options })) as Successor<N, O, Node>
  }

  /**
   * Schedules faults, for example from `randomSchedule()` or `poissonChurn()` in `hearsay/unstable`. A fault identifies
   * each machine by its index (see {@link indexOf}). Its times are on the same clock as {@link now}. A fault that
   * restarts a node behaves like {@link restart}, and {@link onNode} gives you the new node. To trigger a fault on node
   * events, use the event types as keys in the trigger's `events` field.
   *
   * @param onBegin - Called each time a fault starts, with `at` set to the actual start time.
   * @throws {RangeError} If a fault is invalid. In that case, no fault is scheduled.
   * @example
   * net.applyFaults([{ kind: 'crash', at: net.now + 1000, durationMs: 5000, nodes: [1] }])
   * await net.advance(60_000)
   */
  applyFaults(schedule: FaultSchedule, onBegin: (fault: Fault) => void = () => {}): void {
    const restart = (env: Env): VirtualHost['layer'] => {
      const machine = this.#world.machines[env.self] as VirtualMachine
      const options = this.#optionsOf(machine)
      const process = this.#createProcess(machine, env, options)
      this.#run(process, this.#plan(options)).catch((error: unknown) => {
        if (!process.host.wasKilled) this.#failures.push(error)
      })
      return process.host.layer
    }
    applySchedule(this.#sim, checkSchedule(schedule), { restart, onBegin })
  }

  /** Starts a node on the `existing` machine, or else on a new machine. Changes nothing if the options are invalid. */
  #start(existing: VirtualMachine | undefined, all: AnyNodeOptions): Promise<HearsayNode> {
    const { disk, clockOffsetMs, ...given } = all
    const options = { ...given, name: given.name ?? `node-${this.#namesUsed + 1}` }
    const plan = this.#plan({ ...all, name: options.name })
    assertNotAborted(options.signal)
    const source = options.sourceAddress === undefined ? undefined : this.#world.parseSource(options.sourceAddress)
    const offsetMs = finite(clockOffsetMs ?? existing?.clockOffsetMs ?? 0, 'clockOffsetMs')
    if (existing === undefined || given.name === undefined) this.#namesUsed++
    const machine = existing ?? this.#world.addMachine()
    machine.simNode.crash()
    machine.clockOffsetMs = offsetMs
    machine.disk = disk ?? machine.disk
    machine.source = source ?? machine.address
    this.#world.route(machine.source, machine)
    machine.simNode.restart((env) => this.#createProcess(machine, env, options).host.layer)
    return this.#run(this.#processes[machine.simNode.index] as Process, plan)
  }

  #withSharedPlugins(own: readonly AnyPlugin[] = []): readonly AnyPlugin[] {
    if (this.#plugins.length === 0) return own // `planNode()` reports a value that is not a list
    return [...this.#plugins.filter(({ name }) => !own.some((plugin) => plugin.name === name)), ...own]
  }

  #plan(given: AnyNodeOptions): NodePlan {
    const options = { ...given, plugins: this.#withSharedPlugins(given.plugins) }
    if (!this.#isStrict) return planNode(options, '', MACHINE_OPTION_RULES)
    const { name = '', strict = this.identity(name), keyring } = options
    const { key = keyring === undefined ? new Uint8Array(32) : undefined } = options
    return planNode({ ...options, strict, key }, '', MACHINE_OPTION_RULES)
  }

  #createProcess(machine: VirtualMachine, env: Env, options: AnyNodeOptions): Process {
    machine.isOn = true
    const isAddressNew = machine.name === '' && !this.#world.hostNames.has(options.name ?? '')
    const host = new VirtualHost(
      this.#world,
      machine,
      env,
      options.transport !== 'tcp',
      isAddressNew,
      options.dataDir !== undefined,
    )
    const process = { host, options, node: undefined }
    this.#processes[machine.simNode.index] = process
    return process
  }

  async #run(process: Process, { settings, plugins }: NodePlan): Promise<HearsayNode> {
    const { host } = process
    const { hostNames } = this.#world
    const holder = this.nodeAt(hostNames.get(settings.name)?.simNode.index ?? -1)
    if (holder?.name !== settings.name) this.#world.setHostName(host.machine, settings.name)
    const node = (await startNode(host, { settings, plugins: [...plugins, this.#observer(process)] })) as HearsayNode
    process.node = node
    if (!host.isRunning) await node.close()
    else for (const listener of this.#nodeListeners) listener(node, host.machine.simNode.index)
    return node
  }

  /** Returns a plugin that registers the node with this network, and passes the node's events to the simulator. */
  #observer(process: Process): Plugin {
    const { host } = process
    return {
      name: 'virtual-network',
      isInternal: true,
      setup: (context) => {
        process.context = context
        this.#hosts.set(context.node, host)
        for (const type of TRIGGER_EVENTS) context.membership.swim.on(type, (event) => host.emit(event))
        context.onEvent((event) => {
          if (
            event.type === 'warning' &&
            (event.warning.code === 'ERR_INTERNAL' || event.warning.code === 'ERR_INVARIANT')
          )
            this.#failures.push(event.warning.cause)
          host.emit(event)
        })
        return {}
      },
    }
  }

  #optionsOf(machine: VirtualMachine): AnyNodeOptions {
    return (this.#processes[machine.simNode.index] as Process).options
  }

  #indexes(nodes: readonly BaseNode[]): number[] {
    return nodes.map((node) => this.indexOf(node))
  }

  #hostOf(node: BaseNode): VirtualHost {
    const host = this.#hosts.get(node)
    if (host === undefined)
      throw new HearsayError('ERR_BAD_OPTION', `node ${node.name} does not belong to this network`)
    return host
  }

  /**
   * Runs the simulation until `deadline` or until `isDone` returns true. Promise callbacks run at the end of each
   * virtual millisecond in which an event occurred.
   */
  async #runTo(deadline: number, isDone: () => boolean = () => false): Promise<void> {
    while (!isDone() && this.#sim.runEvents(1, deadline) === 1) {
      this.#sim.run(Math.min(deadline, Math.ceil(this.now)) - this.now)
      await this.#macrotasks.next()
      if (this.#world.external !== undefined || this.#failures.length > 0) await this.#flush()
    }
  }

  /** Lets all pending promise callbacks run, and waits for asynchronous work outside the simulation. */
  async #flush(): Promise<void> {
    do {
      await this.#world.external
      await this.#macrotasks.next()
    } while (this.#world.external !== undefined)
    if (this.#failures.length > 0) throw this.#failures.shift()
  }
}

/** Returns a crypto provider that is seeded only from `text`. It uses none of the simulation's random numbers. */
function cryptoFor(text: string): VirtualCrypto {
  let count = 0
  return new VirtualCrypto(() => hashText(`${count++} ${text} key`) >>> 16)
}

/** Gives every node the member records of all other nodes, without gossip. */
function introduce(contexts: readonly PluginContext[]): void {
  const records = contexts.map(({ membership }) => membership.ownRecord())
  for (const context of contexts) {
    const { layer } = context.membership.swim
    for (const record of records) context.run(() => layer.introduce(record))
  }
}

/** The one-way latency between two regions, in milliseconds: a constant, or a function of their names. */
export type RegionLatency = number | ((from: string, to: string) => number)

/**
 * Returns a latency model that adds the latency between the regions of two machines.
 * @throws {RangeError} If a latency is invalid.
 */
function withRegionLatency(
  latency: Latency | undefined,
  regions: RegionLatency,
  regionOf: (machine: number) => string | undefined,
): Latency {
  const sample = latencySampler(latency ?? NETWORK_DEFAULTS.latency, 'network.latency')
  const check = (ms: number): number => atLeast(ms, 0, 'regionLatencyMs')
  if (typeof regions !== 'function') check(regions)
  return (sender, receiver, random) => {
    const from = regionOf(sender) ?? ''
    const to = regionOf(receiver) ?? ''
    const ms = sample(sender, receiver, random)
    if (from === to || from === '' || to === '') return ms
    return ms + (typeof regions === 'function' ? check(regions(from, to)) : regions)
  }
}
