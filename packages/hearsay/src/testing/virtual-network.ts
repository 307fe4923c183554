import { scheduler } from 'node:timers/promises'
import { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { NodeOptions } from '../node/api.ts'
import { assertNotAborted, HearsayError } from '../node/errors.ts'
import { HearsayNode } from '../node/hearsay-node.ts'
import { checkOptions } from '../node/node-options.ts'
import { type Latency, type SimNode, Simulation, type Undo } from '../sim/index.ts'
import { VIRTUAL_PORT, virtualAddress, virtualWire } from '../codec/index.ts'
import { VirtualRuntime, type VirtualWorld } from './virtual-runtime.ts'

/** Options for {@link virtualNetwork}. */
export interface VirtualNetworkOptions {
  /** The seed for all randomness. The same seed reproduces the same run. Default: 1. */
  readonly seed?: number
  /** The probability that a datagram is lost, from 0 to 1. Default: 0. */
  readonly loss?: number
  /** The one-way latency in milliseconds, as a constant or a distribution. Default: uniform from 0.5 to 1.5. */
  readonly latency?: Latency
  /** The maximum random delay added to each message, in milliseconds. Default: 0. */
  readonly jitterMs?: number
}

/**
 * The options of `createNode()`, without those that concern sockets. Keys can be set and rotated, but nothing is
 * encrypted.
 */
export type VirtualNodeOptions = Omit<NodeOptions, 'bind' | 'advertise' | 'label' | 'tls' | 'insecure' | 'compress'>

/**
 * Creates a simulated network for fast, deterministic tests. Its nodes run the real protocol code in virtual time,
 * without sockets. It also works while a test framework's fake timers are installed.
 *
 * @throws {RangeError} If an option is invalid.
 * @example
 * const net = virtualNetwork({ seed: 1, loss: 0.05 })
 * const a = await net.createNode({ name: 'a' })
 * await net.createNode({ name: 'b', join: 'a' })
 * await net.until(() => a.members().length === 2)
 */
export function virtualNetwork(options: VirtualNetworkOptions = {}): VirtualNetwork {
  return new VirtualNetwork(options)
}

/**
 * A simulated network whose clock moves only during {@link advance}, {@link settle} and {@link until}. Every message is
 * encoded and decoded as on a real network. Create one with {@link virtualNetwork}.
 *
 * @example
 * const net = virtualNetwork()
 * const a = await net.createNode({ name: 'a' })
 * const b = await net.createNode({ name: 'b', join: 'a' })
 * await net.settle(b.ready)
 * net.partition([a], [b])
 * await net.until(() => a.member('b')?.status === 'failed')
 */
export class VirtualNetwork {
  readonly #sim: Simulation
  readonly #book = new AddressBook(0x10000)
  readonly #peers = new Map<string, PeerId>()
  readonly #runtimes: VirtualRuntime[] = []
  readonly #simNodes = new Map<HearsayNode, SimNode>()
  readonly #world: VirtualWorld
  #needsFlush = false
  /** Settles when all external work that has been registered so far has settled. */
  #external: Promise<unknown> = Promise.resolve()

  constructor(options: VirtualNetworkOptions) {
    const { seed = 1, loss = 0, jitterMs = 0, latency } = options
    const network = { loss, jitterMs, ...(latency === undefined ? {} : { latency }) }
    this.#sim = new Simulation({ seed, network, ...virtualWire(this.#book) })
    this.#sim.onEvent((node, event) => this.#runtimes[node.index]?.receive(event))
    this.#world = {
      sim: this.#sim,
      book: this.#book,
      peers: this.#peers,
      requestFlush: () => {
        this.#needsFlush = true
      },
      trackExternal: (work) => this.#trackExternal(work),
    }
  }

  /** The virtual time since the network was created, in milliseconds. */
  get now(): number {
    return this.#sim.now
  }

  /** A hash of the run so far, as 16 hexadecimal digits. Identical runs have identical hashes. */
  get traceHash(): string {
    return this.#sim.traceHash
  }

  /**
   * Creates a node on this network. `join` accepts the names of other nodes as well as addresses, and takes effect when
   * time advances. The default name is `node-1`, `node-2` and so on.
   *
   * @throws {HearsayError} For invalid options, like the top-level `createNode()`.
   * @example
   * const b = await net.createNode({ name: 'b', join: 'a', tags: { role: 'worker' } })
   */
  async createNode(options: VirtualNodeOptions = {}): Promise<HearsayNode> {
    const index = this.#runtimes.length
    const ip = virtualAddress(index)
    const address = `${ip.join('.')}:${VIRTUAL_PORT}`
    const name = options.name ?? `node-${index + 1}`
    assertNotAborted(options.signal)
    const checked = checkOptions({ ...options, name, bind: address, insecure: true })
    const peer = this.#book.intern(ip, VIRTUAL_PORT)
    this.#book.pin(peer)
    this.#peers.set(name, peer)
    const simNode = this.#sim.addNode((env) => {
      const runtime = new VirtualRuntime(this.#world, env)
      this.#runtimes[index] = runtime
      return runtime
    })
    const runtime = this.#runtimes[index] as VirtualRuntime
    runtime.attach(simNode)
    const node = new HearsayNode(checked, runtime, options.logger)
    this.#simNodes.set(node, simNode)
    node.start()
    node.closeOn(options.signal)
    await checked.keyringManager?.init()
    return node
  }

  /**
   * Advances virtual time by `ms` milliseconds, rounded to microseconds. Code that awaits a node's promise continues
   * within the virtual millisecond in which the promise settles.
   *
   * @example
   * await net.advance(30_000)
   */
  async advance(ms: number): Promise<void> {
    await this.#flush()
    for (let left = ms; left > 0; left--) {
      this.#sim.run(Math.min(1, left))
      if (this.#needsFlush) await this.#flush()
    }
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
    const deadline = this.#sim.now + timeoutMs
    await this.#flush()
    while (!watched.isSettled) {
      if (this.#sim.now >= deadline) {
        throw new HearsayError('ERR_TIMEOUT', `the promise was not settled within ${timeoutMs} ms of virtual time`)
      }
      await this.advance(1)
    }
    return promise
  }

  /**
   * Advances virtual time until `predicate` returns true. The predicate is checked once per virtual millisecond.
   *
   * @param timeoutMs - The limit in virtual milliseconds. Default: 60000.
   * @returns The virtual milliseconds that elapsed.
   * @throws {HearsayError} `ERR_TIMEOUT` if the predicate is still false at the limit.
   * @example
   * const elapsedMs = await net.until(() => a.member('b')?.status === 'failed')
   */
  async until(predicate: () => boolean, timeoutMs = 60_000): Promise<number> {
    const startedAt = this.#sim.now
    while (!predicate()) {
      if (this.#sim.now - startedAt >= timeoutMs) {
        const message = `the condition was not met within ${timeoutMs} ms of virtual time: ${String(predicate)}`
        throw new HearsayError('ERR_TIMEOUT', message)
      }
      await this.advance(1)
    }
    return this.#sim.now - startedAt
  }

  /**
   * Blocks all traffic between two groups of nodes.
   *
   * @returns A function that heals this partition.
   * @example
   * const heal = net.partition([a, b], [c])
   * await net.advance(30_000)
   * heal()
   */
  partition(a: readonly HearsayNode[], b: readonly HearsayNode[]): Undo {
    return this.#sim.network.partition(this.#indexes(a), this.#indexes(b))
  }

  /**
   * Blocks traffic from `from` to `to`, but not in the opposite direction.
   *
   * @returns A function that heals this partition.
   * @example
   * const heal = net.partitionOneWay([a], [b])
   */
  partitionOneWay(from: readonly HearsayNode[], to: readonly HearsayNode[]): Undo {
    return this.#sim.network.partitionOneWay(this.#indexes(from), this.#indexes(to))
  }

  /**
   * Adds packet loss on the links from `from` to `to`. An omitted list means all nodes.
   *
   * @param probability - From 0 to 1.
   * @returns A function that removes the added loss.
   * @example
   * const undo = net.addLoss(0.3, [a])
   */
  addLoss(probability: number, from?: readonly HearsayNode[], to?: readonly HearsayNode[]): Undo {
    return this.#sim.network.addLoss(probability, from && this.#indexes(from), to && this.#indexes(to))
  }

  /**
   * Removes all partitions and added loss.
   *
   * @example
   * net.heal()
   */
  heal(): void {
    this.#sim.network.heal()
  }

  /**
   * Pauses a node, like SIGSTOP: its clock stops and incoming messages are queued.
   *
   * @example
   * net.pause(b)
   * await net.until(() => a.member('b')?.status === 'failed')
   */
  pause(node: HearsayNode): void {
    this.#simNodeOf(node).pause()
  }

  /**
   * Resumes a paused node.
   *
   * @example
   * net.resume(b)
   */
  resume(node: HearsayNode): void {
    this.#simNodeOf(node).resume()
  }

  #indexes(nodes: readonly HearsayNode[]): number[] {
    return nodes.map((node) => this.#simNodeOf(node).index)
  }

  #simNodeOf(node: HearsayNode): SimNode {
    const simNode = this.#simNodes.get(node)
    if (simNode === undefined) throw new Error(`node ${node.name} does not belong to this network`)
    return simNode
  }

  /** Waits for external work and lets all pending promise callbacks run. */
  async #flush(): Promise<void> {
    this.#needsFlush = false
    let external: unknown
    do {
      external = this.#external
      await this.#external
      // Equivalent to setImmediate, which fake timers replace both as a global and in `node:timers`.
      await scheduler.yield()
    } while (external !== this.#external)
  }

  /** Delivers results in the order in which the work was started, which keeps runs deterministic. */
  #trackExternal<T>(work: Promise<T>): Promise<T> {
    this.#needsFlush = true
    work.catch(() => {}) // it may reject before it is awaited
    const ordered = this.#external.then(() => work)
    this.#external = ordered.catch(() => {})
    return ordered
  }
}
