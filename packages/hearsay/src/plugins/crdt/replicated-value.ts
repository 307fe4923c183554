import { EventEmitter } from 'events'
import { checkSignalOption } from '../../node/option-types.ts'
import { Iterators } from '../shared/iterators.ts'
import { PendingOperations } from '../shared/pending-operations.ts'
import { HearsayError } from '../../base/errors.ts'
import type { Host } from '../../host/host.ts'
import { safely } from '../../node/safely.ts'

/** Options for `node.crdt` and for the methods of a {@link ReplicatedValue}. */
export interface CrdtOptions {
  /** Closes the value, or stops the operation, when aborted. */
  readonly signal?: AbortSignal
}

/** The events that a {@link ReplicatedValue} emits. */
export interface ReplicatedValueEvents<Api> {
  /** Emitted after a local or remote change. */
  change: [value: Api]
}

/** The node services that a {@link ReplicatedValue} uses. */
export interface ReplicatedValueOwner<Api> {
  readonly host: Host
  /** Creates the CRDT object for one handle. The object calls `assertOpen` before each change. */
  createValue(assertOpen: () => void): Api
  /** Resolves when the value has synced with a peer, or has found that no peer has it open. */
  catchUp(): Promise<void>
  onClose(closed: ReplicatedValue<Api>): void
}

/**
 * A handle to a named CRDT (conflict-free replicated data type). Any node can update it at any time, and the replicas
 * converge once they have received the same updates.
 *
 * @example
 * const likes = node.crdt('likes', GCounter)
 * likes.on('change', (counter) => console.log(counter.value))
 * likes.value.add(1)
 */
export class ReplicatedValue<Api> extends EventEmitter<ReplicatedValueEvents<Api>> implements Disposable {
  readonly name: string
  /**
   * The id of this replica: the node name plus a random suffix. A value that is closed and reopened gets a new id,
   * because two writers with the same id would overwrite each other's updates.
   */
  readonly replica: string
  /** The CRDT itself. Reads and updates are local and synchronous. Updates throw `ERR_CLOSED` after `close()`. */
  readonly value: Api
  readonly #owner: ReplicatedValueOwner<Api>
  readonly #signal: AbortSignal | undefined
  readonly #iterators = new Iterators<Api>()
  readonly #pending: PendingOperations
  readonly #close = (): void => this.close()
  #isClosed = false

  /** @internal Use `node.crdt`. */
  constructor(owner: ReplicatedValueOwner<Api>, name: string, replica: string, { signal }: CrdtOptions) {
    super()
    this.#owner = owner
    this.#pending = new PendingOperations(owner.host)
    this.name = name
    this.replica = replica
    this.value = owner.createValue(() => this.#assertOpen())
    this.#signal = signal
    signal?.addEventListener('abort', this.#close, { once: true })
  }

  /** Whether this handle is closed. A closed handle emits no events and rejects updates. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Resolves when this node has joined the cluster and synced the value with a peer, or has found that no peer has it
   * open.
   *
   * @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * await likes.ready()
   */
  async ready(options: CrdtOptions = {}): Promise<void> {
    const { signal } = checkSignalOption(options)
    this.#assertOpen()
    await this.#pending.run(() => this.#owner.catchUp(), signal)
  }

  /**
   * Yields the CRDT after each future local or remote change. Changes are coalesced, so a slow consumer sees only the
   * latest state. The iterator finishes when the handle closes or the signal aborts.
   *
   * @example
   * for await (const counter of likes.changes()) console.log(counter.value)
   */
  changes(options: CrdtOptions = {}): AsyncIterableIterator<Api> {
    return this.#iterators.open({ limit: 1, ...checkSignalOption(options) })
  }

  /**
   * Closes this handle. CRDTs are held in memory only, so the state is lost when the last node closes the value.
   *
   * @example
   * likes.close()
   */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#signal?.removeEventListener('abort', this.#close)
    this.#iterators.end()
    this.#pending.rejectAll(this.#closedError())
    this.#owner.onClose(this)
  }

  /** Calls {@link close} at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal Notifies listeners and iterators of a change. */
  notify(): void {
    this.#iterators.push(this.value)
    if (this.listenerCount('change') > 0) safely(() => this.emit('change', this.value))
  }

  #assertOpen(): void {
    if (this.#isClosed) throw this.#closedError()
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the value "${this.name}" is closed`)
  }
}
