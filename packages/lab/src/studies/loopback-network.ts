import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createKeyPair, type HearsayNode, issueCertificate, type NodeOptions, type StrictOptions } from 'hearsay'
import type { AnyPlugin, BaseNode } from 'hearsay/plugin-api'
import { openNode } from 'hearsay/unstable/node'
import { NetworkClock, type NetworkModel, type StudyNetwork, type StudyNodeOptions } from './network.ts'

const JOIN_TIMEOUT_MS = 60_000
const SEED_COUNT = 3

/** A study's network on loopback sockets. All nodes run in this process. A packet filter simulates partitions. */
export class LoopbackNetwork extends NetworkClock implements StudyNetwork {
  readonly virtual = undefined
  readonly #startedAt = performance.now()
  readonly #directory = mkdtempSync(join(tmpdir(), 'hearsay-study-'))
  readonly #operator = createKeyPair()
  readonly #identities = new Map<string, StrictOptions>()
  /** The cluster key in strict mode. */
  readonly #key: Uint8Array | undefined
  /** The options of each started node, kept so that the node can be restarted. */
  readonly #options = new Map<BaseNode, NodeOptions<readonly AnyPlugin[]>>()
  readonly #partitions = new Set<readonly [ReadonlySet<string>, ReadonlySet<string>]>()
  /** The addresses whose power is cut. */
  readonly #silent = new Set<string>()
  readonly #timers = new Set<NodeJS.Timeout>()
  /** Aborted when a timer throws or the run ends. */
  readonly #ended = new AbortController()
  #namesUsed = 0

  constructor({ strict = false }: NetworkModel) {
    super()
    this.#key = strict ? randomBytes(32) : undefined
  }

  get now(): number {
    return performance.now() - this.#startedAt
  }

  /** Runs the scenario, and then closes all nodes and removes their files. */
  async run<T>(scenario: (net: StudyNetwork) => Promise<T>, signal: AbortSignal): Promise<T> {
    const ended = this.#ended.signal
    signal.addEventListener('abort', () => this.#ended.abort(signal.reason), { signal: ended })
    try {
      signal.throwIfAborted()
      return await new Promise<T>((resolve, reject) => {
        ended.addEventListener('abort', () => reject(ended.reason as Error))
        scenario(this).then(resolve, reject)
      })
    } finally {
      this.#ended.abort()
      for (const timer of this.#timers) clearTimeout(timer)
      await Promise.allSettled([...this.#options.keys()].map((node) => node.close()))
      rmSync(this.#directory, { recursive: true, force: true })
    }
  }

  async createNode<const P extends readonly AnyPlugin[] = []>(
    given: StudyNodeOptions<P> = {},
  ): Promise<HearsayNode<P>> {
    const { clockOffsetMs: _, ...options } = given
    const name = options.name ?? `node-${this.#namesUsed + 1}`
    this.#namesUsed++
    const strict = this.#key && { key: this.#key, strict: this.identity(name) }
    return (await this.#open({ ...strict, ...options, name, bind: '127.0.0.1:0' })) as HearsayNode<P>
  }

  async createCluster<const P extends readonly AnyPlugin[] = []>(
    size: number,
    options: (index: number) => StudyNodeOptions<P> = () => ({}),
  ): Promise<HearsayNode<P>[]> {
    const nodes: HearsayNode<P>[] = []
    const seeds = (): string[] => nodes.slice(0, SEED_COUNT).map(({ address }) => address)
    for (let i = 0; i < size; i++) nodes.push(await this.createNode({ ...(i > 0 && { join: seeds() }), ...options(i) }))
    for (const node of nodes) this.#options.set(node, { join: seeds(), ...this.#options.get(node) })
    const isFormed = (): boolean => nodes.every((a) => nodes.every((b) => a.member(b.name)?.status === 'alive'))
    if ((await this.until(isFormed, JOIN_TIMEOUT_MS)) === undefined)
      throw new Error(`${size} nodes did not form a cluster within ${JOIN_TIMEOUT_MS} ms; use fewer nodes`)
    return nodes
  }

  crash(node: BaseNode): void {
    node.close().catch(() => {})
  }

  cutPower(node: BaseNode): void {
    this.#silent.add(node.address)
    this.crash(node)
  }

  async restart<N extends BaseNode>(node: N): Promise<N> {
    await node.close()
    this.#silent.delete(node.address)
    return (await this.#open({ ...this.#options.get(node), bind: node.address })) as N
  }

  partition(a: readonly BaseNode[], b: readonly BaseNode[]): () => void {
    const addresses = (nodes: readonly BaseNode[]): Set<string> => new Set(nodes.map(({ address }) => address))
    const sides = [addresses(a), addresses(b)] as const
    this.#partitions.add(sides)
    return () => void this.#partitions.delete(sides)
  }

  path(name: string): string {
    return join(this.#directory, name)
  }

  identity(name: string): StrictOptions {
    let identity = this.#identities.get(name)
    if (identity === undefined) {
      const { publicKey, privateKey } = createKeyPair()
      const certificate = issueCertificate({ name, publicKey, operatorKey: this.#operator.privateKey })
      identity = { privateKey, certificate, operators: [this.#operator.publicKey] }
      this.#identities.set(name, identity)
    }
    return identity
  }

  async fastForward(): Promise<void> {}

  setTimeout(action: () => void, delayMs: number): () => void {
    if (this.#ended.signal.aborted) return () => {}
    const cancel = (): void => {
      clearTimeout(timer)
      this.#timers.delete(timer)
    }
    const timer = setTimeout(
      () => {
        cancel()
        try {
          action()
        } catch (error) {
          this.#ended.abort(error)
        }
      },
      Math.max(0, delayMs),
    )
    this.#timers.add(timer)
    return cancel
  }

  async #open(options: NodeOptions<readonly AnyPlugin[]>): Promise<BaseNode> {
    let address = ''
    const node = await openNode(options, (peer) => this.#canReach(address, peer))
    address = node.address
    this.#options.set(node, options)
    if (this.#ended.signal.aborted) await node.close()
    return node
  }

  #canReach(from: string, to: string): boolean {
    if (this.#silent.has(from) || this.#silent.has(to)) return false
    for (const [a, b] of this.#partitions) if ((a.has(from) && b.has(to)) || (b.has(from) && a.has(to))) return false
    return true
  }
}
