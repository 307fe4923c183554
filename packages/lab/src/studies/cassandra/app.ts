import { EventEmitter } from 'node:events'
import { CassandraPhiAccrual, type HearsayNode, type ReplicatedStore } from 'hearsay'
import type { EndpointChange, endpointState } from 'hearsay-extras'
import type { store } from 'hearsay/plugins'

/** A node that has the `store()` and `endpointState()` plugins, and whose `region` is set. */
export type GossipNode = HearsayNode<[ReturnType<typeof store>, ReturnType<typeof endpointState>]>

/** A monotonic clock in milliseconds. Its `setInterval` method returns a function that cancels the timer. */
export interface Clock {
  now(): number
  setInterval(action: () => void, intervalMs: number): () => void
}

/** The name of a consistency level. */
export type Level = 'one' | 'local-quorum' | 'local-all' | 'two-regions'

/**
 * How many replicas must confirm a write at each consistency level. `regionSize` is the number of nodes in the writer's
 * region, so `regionSize + 1` replicas guarantee a copy in another region.
 */
export const LEVELS: Readonly<Record<Level, (regionSize: number) => number>> = {
  one: () => 1,
  'local-quorum': (regionSize) => Math.floor(regionSize / 2) + 1,
  'local-all': (regionSize) => regionSize,
  'two-regions': (regionSize) => regionSize + 1,
}

/** Options for {@link Database.open}. */
export interface DatabaseOptions {
  /**
   * The configured number of nodes in this node's region. Do not pass the number of live members, which shrinks during
   * a failure.
   */
  readonly regionSize: number
  /** The heartbeat interval in milliseconds. It should equal the `periodMs` of the `endpointState` plugin. */
  readonly gossipMs: number
  /** Cassandra's `phi_convict_threshold`. */
  readonly phi: number
}

/** Too few replicas are up for the consistency level, so the write was not attempted. */
export class UnavailableError extends Error {
  override readonly name = 'UnavailableError'
  readonly code = 'ERR_UNAVAILABLE'
}

/**
 * One node of a replicated table. It gossips a heartbeat, and emits `down` when the phi accrual detector considers a
 * peer failed.
 */
export class Database extends EventEmitter<{ down: [member: string] }> {
  readonly table: ReplicatedStore<string>
  readonly #node: GossipNode
  readonly #clock: Clock
  readonly #options: DatabaseOptions
  readonly #peers = new Map<string, { readonly generation: string; readonly detector: CassandraPhiAccrual }>()
  readonly #up = new Set<string>()
  readonly #stopTimer: () => void
  #heartbeat = 0

  /**
   * Opens the table in memory. The replica is lost when its node stops, like data on the local disk of a cloud
   * instance.
   */
  static async open(node: GossipNode, clock: Clock, options: DatabaseOptions): Promise<Database> {
    return new Database(node, clock, options, await node.store('table', { codec: 'text' }))
  }

  private constructor(node: GossipNode, clock: Clock, options: DatabaseOptions, table: ReplicatedStore<string>) {
    super()
    this.table = table
    this.#node = node
    this.#clock = clock
    this.#options = options
    this.#up.add(node.name)
    node.endpointState.on('change', (change) => this.#onChange(change))
    this.#stopTimer = clock.setInterval(() => this.#round(), options.gossipMs)
  }

  /** Returns whether this node believes that a member is up. */
  isUp(member: string): boolean {
    return this.#up.has(member)
  }

  /**
   * Writes a row, and resolves when enough replicas have it. If the write fails with `ERR_TIMEOUT`, the row may or may
   * not survive.
   *
   * @throws {UnavailableError} If too few nodes are up.
   */
  async write(key: string, value: string, level: Level): Promise<void> {
    const replicas = LEVELS[level](this.#options.regionSize)
    if (this.#up.size < replicas)
      throw new UnavailableError(`level ${level} needs ${replicas} replicas, but ${this.#up.size} are up`)
    await this.table.set(key, value, { replicas, timeoutMs: 2000 })
  }

  #round(): void {
    if (this.#node.isClosed) return this.#stopTimer()
    this.#node.endpointState.set('heartbeat', String(++this.#heartbeat))
    for (const [member, { detector }] of this.#peers)
      if (!detector.isAvailable(this.#clock.now()) && this.#up.delete(member)) this.emit('down', member)
  }

  #onChange({ member, generation, key }: EndpointChange): void {
    if (key !== 'heartbeat' || member === this.#node.name) return
    let peer = this.#peers.get(member)
    if (peer?.generation !== generation) {
      peer = { generation, detector: createDetector(this.#options.phi, this.#options.gossipMs) }
      this.#peers.set(member, peer)
    }
    peer.detector.heartbeat(this.#clock.now())
    this.#up.add(member)
  }
}

/**
 * Creates Cassandra's failure detector, which initially expects a heartbeat every `gossipMs`. That interval models a
 * long-running Cassandra node. A newly started node would expect twice the interval.
 */
export function createDetector(threshold: number, gossipMs: number): CassandraPhiAccrual {
  return new CassandraPhiAccrual({ threshold, firstIntervalMs: gossipMs, maxIntervalMs: 2 * gossipMs })
}
