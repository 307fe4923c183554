import { EventEmitter } from 'node:events'
import type { Aggregate, Crdt, CrdtState } from '../protocols/state/index.ts'
import { Broadcasts } from './broadcasts.ts'
import type { NodeEvents } from './api.ts'
import { HearsayError } from './errors.ts'
import type { Gauge, GaugeOptions } from './gauge.ts'
import type { FetchOptions, ShareOptions } from './payloads/payload-api.ts'
import type { SharedPayload } from './payloads/shared-payload.ts'
import type { ReplicatedStore } from './stores/replicated-store.ts'
import type { OpenStoreOptions, StoreInfo } from './stores/store-api.ts'
import type { Topic } from './topic.ts'
import type { PublishResult, TopicOptions } from './topic-api.ts'
import type { MessageTrace, TraceOptions } from './tracing.ts'
import type { CrdtOptions, ReplicatedValue } from './values/replicated-value.ts'

/**
 * The methods of a node that require the `broadcasts` option: pub/sub, aggregates, CRDTs, stores and payload sharing.
 */
export abstract class SharingNode extends EventEmitter<NodeEvents> {
  /** Undefined if broadcasts are disabled. */
  protected abstract readonly broadcasts: Broadcasts | undefined

  /**
   * Sends a message to every member that has broadcasts enabled, including this node. Members receive it as
   * `broadcast`.
   *
   * Messages are deduplicated, delivered in the order in which this node sent them, and recovered from peers if they
   * are lost. Resolves once the message has been handed to the network, not when it has been delivered.
   *
   * @param payload - A string (sent as UTF-8) or bytes, at most 60 KiB.
   * @throws {HearsayError} `ERR_TOO_LARGE`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_CLOSED`.
   * @example
   * node.on('broadcast', ({ from, payload }) => console.log(from, Buffer.from(payload).toString()))
   * await node.broadcast('reload')
   */
  async broadcast(payload: string | Uint8Array): Promise<PublishResult> {
    return this.#requireBroadcasts().broadcast(payload)
  }

  /**
   * Subscribes to a pub/sub topic and returns a handle for publishing and receiving. You can publish immediately;
   * messages are retained for a limited time until a neighbor connects.
   *
   * Messages spread along a Plumtree broadcast tree over a HyParView overlay (both Leitão et al., 2007).
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const orders = node.topic('orders')
   * orders.on('message', ({ payload }) => console.log(Buffer.from(payload).toString()))
   * await orders.publish('order 42')
   */
  topic(name: string, options: TopicOptions = {}): Topic {
    return this.#requireBroadcasts().topic(name, options)
  }

  /**
   * Registers a gauge that is aggregated across the cluster. Each node sets its own value and receives estimates of the
   * mean, sum, minimum, maximum, quantiles and node count every 30 seconds.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_BUSY` if 64 gauge names are already open; `ERR_UNSUPPORTED` if
   *   broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const load = node.aggregate('load')
   * load.set(0.7)
   * for await (const { mean } of load) console.log(mean.value)
   */
  aggregate(name: string, options: GaugeOptions = {}): Gauge {
    return this.#requireBroadcasts().gauges.open(name, options)
  }

  /**
   * Returns the latest aggregate of every gauge in the cluster, by name, including gauges that are not open on this
   * node.
   *
   * @example
   * console.log(node.aggregates().get('load')?.mean.value)
   */
  aggregates(): ReadonlyMap<string, Aggregate> {
    return this.broadcasts?.gauges.results ?? new Map()
  }

  /**
   * Opens a conflict-free replicated data type (CRDT). Any node can update it without coordination, and all replicas
   * converge. The value is kept in memory for as long as at least one node has it open.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @param type - The CRDT class, such as `GCounter`, `OrSet` or `LwwMap`. It must be the same on every node.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const flags = node.crdt('flags', LwwMap)
   * flags.value.set('dark-mode', true)
   */
  crdt<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>, options: CrdtOptions = {}): ReplicatedValue<Api> {
    return this.#requireBroadcasts().values.open(name, type, options)
  }

  /**
   * Opens an eventually consistent key-value store. Every node that opens it holds a full replica and accepts writes.
   * The `durable` option persists the replica across restarts.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_BUSY` if the store is already open on this node; `ERR_UNSUPPORTED` if
   *   broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @throws {OptionError} If a store setting is invalid.
   * @example
   * const config = await node.store('config')
   * await config.set('log-level', 'debug')
   * console.log(config.get('log-level')?.text)
   */
  async store(name: string, options: OpenStoreOptions = {}): Promise<ReplicatedStore> {
    return this.#requireBroadcasts().stores.open(name, options)
  }

  /**
   * Returns the size and replication status of each store that is open on this node.
   *
   * @example
   * for (const { name, size } of node.stores()) console.log(name, size)
   */
  stores(): readonly StoreInfo[] {
    return this.broadcasts?.stores.info() ?? []
  }

  /**
   * Makes a file or byte array available for other members to {@link fetch} until the returned handle is closed. Send
   * its `id` to those members, for example on a topic.
   *
   * @param pathOrBytes - A file path or bytes, at most 110 GiB. The content must not change while it is shared.
   * @throws {HearsayError} `ERR_NO_SUCH_FILE` or `ERR_FILE` if the file cannot be read; `ERR_TOO_LARGE`; `ERR_BUSY`;
   *   `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { id } = await node.share('model.bin')
   * await node.topic('models').publish(id)
   */
  async share(pathOrBytes: string | Uint8Array, options: ShareOptions = {}): Promise<SharedPayload> {
    return this.#requireBroadcasts().payloads.share(pathOrBytes, options)
  }

  /**
   * Downloads a shared payload to a file from any members that have all or part of it, and shares it in turn.
   *
   * The download is written to `path` + `.part` until it is complete and its hash has been verified. An interrupted
   * download resumes where it stopped.
   *
   * @param id - The id returned by {@link share}.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if no member has the payload; `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or
   *   `ERR_FILE` if the file cannot be written; `ERR_TOO_LARGE`; `ERR_BAD_OPTION`; `ERR_BUSY`; `ERR_UNSUPPORTED` if
   *   broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * for await (const { payload } of node.topic('models')) {
   *   await node.fetch(Buffer.from(payload).toString(), 'model.bin')
   * }
   */
  async fetch(id: string, path: string, options: FetchOptions = {}): Promise<SharedPayload> {
    return this.#requireBroadcasts().payloads.fetch(id, path, options)
  }

  /**
   * Asks every member that has broadcasts enabled when, and from which peer, it received a message. Each member
   * remembers its last 10,000 messages.
   *
   * @param id - The id of a message published by any member.
   * @throws {HearsayError} `ERR_BAD_OPTION` for a malformed id or timeout; `ERR_UNSUPPORTED` if broadcasts are
   *   disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { id } = await node.topic('orders').publish('order 42')
   * const { arrivals } = await node.trace(id)
   * for (const { member, afterMs } of arrivals) console.log(member, afterMs)
   */
  async trace(id: string, options: TraceOptions = {}): Promise<MessageTrace> {
    return this.#requireBroadcasts().trace(id, options)
  }

  /** @throws {HearsayError} `ERR_CLOSED` if the node is closed. */
  protected abstract assertOpen(): void

  #requireBroadcasts(): Broadcasts {
    this.assertOpen()
    if (this.broadcasts !== undefined) return this.broadcasts
    throw new HearsayError('ERR_UNSUPPORTED', 'broadcasts are disabled on this node: create it with broadcasts: true')
  }
}
