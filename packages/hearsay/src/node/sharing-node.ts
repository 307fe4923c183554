import { EventEmitter } from 'node:events'
import type { Aggregate, Crdt, State } from '../protocols/state/index.ts'
import { Broadcasts } from './broadcasts.ts'
import type { NodeEvents } from './api.ts'
import { HearsayError } from './errors.ts'
import type { Gauge, GaugeOptions } from './gauge.ts'
import type { FetchOptions, ShareOptions } from './payloads/payload-api.ts'
import type { SharedPayload } from './payloads/shared-payload.ts'
import type { ReplicatedStore } from './stores/replicated-store.ts'
import type { OpenStoreOptions, StoreInfo } from './stores/store-api.ts'
import type { Topic } from './topic.ts'
import type { Published, TopicOptions } from './topic-api.ts'
import type { MessageTrace, TraceOptions } from './tracing.ts'
import type { CrdtOptions, Replicated } from './values/replicated.ts'

/** What a node has together with others that take part in broadcasts: messages, quantities, values, stores, payloads. */
export abstract class SharingNode extends EventEmitter<NodeEvents> {
  /** Undefined if this node takes no part. */
  protected abstract readonly broadcasts: Broadcasts | undefined

  /**
   * Brings bytes to every member that takes part in broadcasts, this one too: once, in this node's order, repaired where
   * they were lost. They come as the event `broadcast`.
   * @throws HearsayError ERR_TOO_LARGE over 60 KiB, ERR_UNSUPPORTED if this node takes no part, ERR_CLOSED
   */
  async broadcast(payload: string | Uint8Array): Promise<Published> {
    return this.#takingPart().broadcast(payload)
  }

  /**
   * Subscribes to a topic. What is published right after is not lost: it reaches whoever takes part.
   * @param name 1 to 128 bytes in UTF-8
   * @throws HearsayError ERR_BAD_OPTION, ERR_UNSUPPORTED if this node takes no part in broadcasts, ERR_ABORTED, ERR_CLOSED
   */
  topic(name: string, options: TopicOptions = {}): Topic {
    return this.#takingPart().topic(name, options)
  }

  /**
   * Has part in a quantity that nodes have each for itself, such as their load: `set` it here, and know the mean, sum,
   * extremes and quantiles of all, and how many nodes there are.
   * @param name 1 to 128 bytes in UTF-8
   * @throws HearsayError ERR_BAD_OPTION, ERR_BUSY for more than 64 names, ERR_UNSUPPORTED if this node takes no part in
   *   broadcasts, ERR_ABORTED, ERR_CLOSED
   */
  aggregate(name: string, options: GaugeOptions = {}): Gauge {
    return this.#takingPart().gauges.open(name, options)
  }

  /** The last result of each quantity that any node has, by name. */
  aggregates(): ReadonlyMap<string, Aggregate> {
    return this.broadcasts?.gauges.results ?? new Map()
  }

  /**
   * Opens a replicated value: `node.crdt('stock', BoundedCounter)`. It is there as long as any node has it open.
   * @param name 1 to 128 bytes in UTF-8
   * @throws HearsayError ERR_BAD_OPTION, ERR_UNSUPPORTED if this node takes no part in broadcasts, ERR_ABORTED, ERR_CLOSED
   */
  crdt<S extends State<S>, Api>(name: string, type: Crdt<S, Api>, options: CrdtOptions = {}): Replicated<Api> {
    return this.#takingPart().values.open(name, type, options)
  }

  /**
   * Opens a store: a map that every node may change at any time, and has a copy of. With `durable` it outlives the process.
   * @param name 1 to 128 bytes in UTF-8
   * @throws HearsayError ERR_BAD_OPTION, ERR_BUSY if it is open here, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED; OptionError
   */
  async store(name: string, options: OpenStoreOptions = {}): Promise<ReplicatedStore> {
    return this.#takingPart().stores.open(name, options)
  }

  /** How each store that is open here stands. */
  stores(): readonly StoreInfo[] {
    return this.broadcasts?.stores.info() ?? []
  }

  /**
   * Offers a payload of any size, a file or bytes that stay as they are, to every member that knows its id, until it is
   * closed. Publish the id.
   * @throws HearsayError ERR_NO_SUCH_FILE, ERR_FILE, ERR_TOO_LARGE over 110 GiB, ERR_BUSY, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async share(pathOrBytes: string | Uint8Array, options: ShareOptions = {}): Promise<SharedPayload> {
    return this.#takingPart().payloads.share(pathOrBytes, options)
  }

  /**
   * Fetches a payload into a file, from whoever has it or part of it, and offers it too. What an earlier try has left at
   * `path` is not fetched again. Until all is there and checked it lies in `path` + ".part".
   * @throws HearsayError ERR_UNAVAILABLE if nobody has it, ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE, ERR_TOO_LARGE,
   *   ERR_BAD_OPTION, ERR_BUSY, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async fetch(id: string, path: string, options: FetchOptions = {}): Promise<SharedPayload> {
    return this.#takingPart().payloads.fetch(id, path, options)
  }

  /**
   * Asks every member that takes part in broadcasts when and how a message has come to it. All are answered by the last
   * 10,000 messages of each.
   * @param id of a message that is published or received here or elsewhere
   * @throws HearsayError ERR_BAD_OPTION for what is no id, ERR_UNSUPPORTED if this node takes no part, ERR_ABORTED,
   *   ERR_CLOSED
   */
  async trace(id: string, options: TraceOptions = {}): Promise<MessageTrace> {
    return this.#takingPart().trace(id, options)
  }

  /** @throws HearsayError ERR_CLOSED */
  protected abstract assertOpen(): void

  #takingPart(): Broadcasts {
    this.assertOpen()
    if (this.broadcasts !== undefined) return this.broadcasts
    throw new HearsayError('ERR_UNSUPPORTED', 'this node takes no part in broadcasts: make it with broadcasts: true')
  }
}
