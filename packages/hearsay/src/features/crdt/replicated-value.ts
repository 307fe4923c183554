import { EventEmitter } from 'events'
import { checkOptions, HearsayError, SIGNAL, WAIT_RULES } from 'hearsay-common'
import { safely } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import type { LeaveOptions, LeaveResult, UnconfirmedState } from '../../node/leave.ts'
import { Iterators } from '../../plugin-api/iterators.ts'
import { PendingOperations } from '../../plugin-api/pending-operations.ts'
import { PendingTakes } from './pending-takes.ts'
import type { BoundedCounter } from './protocol/types/bounded-counter.ts'
import { Escrow, type EscrowResult } from './protocol/types/escrow.ts'
import type { Stock } from './protocol/types/stock.ts'

const DEFAULT_TAKE_TIMEOUT_MS = 10_000

/** Options for `node.crdt` and for the methods of a {@link ReplicatedValue}. */
export interface CrdtOptions {
  /** Closes the value, or stops the operation, when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** Options for `node.crdt` that keep the value on disk. */
export interface DurableCrdtOptions extends CrdtOptions {
  /** The folder for this value, which is created if necessary. Each value needs its own folder on each node. */
  readonly durable: string
}

/** Options for {@link ReplicatedValue.take}. */
export interface TakeOptions {
  /** How long to wait for the rights, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number | undefined
  /** Stops waiting when aborted. */
  readonly signal?: AbortSignal | undefined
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
  /** Implements {@link ReplicatedValue.ready}. */
  ready(pending: PendingOperations, options: Parameters<ReplicatedValue<Api>['ready']>[0] & object): Promise<void>
  /** Resolves when the updates so far are on disk. */
  flush(): Promise<void>
  /** Hands the state over if this was the last handle. Resolves with what was not confirmed. */
  onClose(closed: ReplicatedValue<Api>, options: LeaveOptions): Promise<UnconfirmedState | undefined>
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
export class ReplicatedValue<Api>
  extends EventEmitter<ReplicatedValueEvents<Api>>
  implements Disposable, AsyncDisposable
{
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
  /** Not rejected on close, because closing saves the updates. */
  readonly #flushes: PendingOperations
  readonly #takes: PendingTakes
  readonly #close = (): void => void this.close()
  #isClosed = false
  #handover: Promise<UnconfirmedState | undefined> | undefined

  /** @internal Use `node.crdt`. */
  constructor(owner: ReplicatedValueOwner<Api>, name: string, replica: string, { signal }: CrdtOptions) {
    super()
    this.#owner = owner
    this.#pending = new PendingOperations(owner.host)
    this.#flushes = new PendingOperations(owner.host)
    this.#takes = new PendingTakes(owner.host)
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
   * Resolves when this node has joined the cluster and synced with a complete replica, or has heard from every member
   * that may have one. After a rejection, the replica keeps trying, and `ready()` can be called again.
   *
   * @param options - `timeoutMs` defaults to 60,000.
   * @throws {HearsayError} `ERR_TIMEOUT`; `ERR_TOO_LARGE` or `ERR_UNAVAILABLE` if the peers' states cannot be merged;
   *   `ERR_UNAVAILABLE` if the peers that had the value crashed before they sent it; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * await likes.ready()
   */
  async ready(options: CrdtOptions & { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    this.#assertOpen()
    await this.#owner.ready(this.#pending, options)
  }

  /**
   * Resolves when all local and remote updates so far are on this node's disk. The first update after opening
   * the value waits for a writer id, usually for one round trip and at most for 3 seconds.
   *
   * @throws {HearsayError} `ERR_UNSUPPORTED` if the value is not durable; `ERR_FILE` or `ERR_DISK_FULL` if its storage has
   *   failed; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * likes.value.add(1)
   * await likes.flush()
   */
  async flush(options: CrdtOptions = {}): Promise<void> {
    const { signal } = checkOptions(options, { signal: SIGNAL })
    this.#assertOpen()
    await this.#flushes.run(() => this.#owner.flush(), signal)
  }

  /**
   * Spends units of a `Stock` or `BoundedCounter`. Unlike `value.take()`, it waits for the first sync and for rights that
   * are in a reserve or on other nodes. If it rejects, nothing was spent.
   *
   * @param amount - A positive integer. Default: 1.
   * @returns `{ granted: true }`, or a rejection whose `reason` is `'sold-out'` or `'stranded'`.
   * @throws {HearsayError} `ERR_TIMEOUT` if the rights have not arrived within `timeoutMs`; `ERR_UNSUPPORTED` for a value of
   *   another type; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const result = await node.crdt('tickets', Stock).take(2, { timeoutMs: 3000 })
   * console.log(result.granted ? 'booked' : result.reason)
   */
  async take(
    this: ReplicatedValue<Api> & { readonly value: Stock | BoundedCounter },
    amount = 1,
    options: TakeOptions = {},
  ): Promise<EscrowResult> {
    checkOptions(options, WAIT_RULES)
    const value: unknown = this.value
    if (!(value instanceof Escrow))
      throw new HearsayError('ERR_UNSUPPORTED', `take() needs a Stock or a BoundedCounter, which "${this.name}" is not`)
    return await this.#takes.run(() => value.take(amount), options.timeoutMs ?? DEFAULT_TAKE_TIMEOUT_MS, options.signal)
  }

  /**
   * Yields the CRDT after each future local or remote change. Changes are coalesced, so a slow consumer sees only the
   * latest state. The iterator finishes when the handle closes or the signal aborts.
   *
   * @example
   * for await (const counter of likes.changes()) console.log(counter.value)
   */
  changes(options: CrdtOptions = {}): AsyncIterableIterator<Api> {
    return this.#iterators.open({ limit: 1, ...checkOptions(options, { signal: SIGNAL }) })
  }

  /**
   * Closes this handle at once. Closing the node's last handle of a value also hands the state over, like `node.leave()`:
   * it waits until a peer confirms that it has merged the whole state, for 10 seconds by default.
   *
   * @returns The value in `unconfirmed` if no peer has it open, or none confirmed in time. That also causes the warning
   *   `ERR_UNCONFIRMED`.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   * @example
   * const { unconfirmed } = await likes.close()
   */
  async close(options: LeaveOptions = {}): Promise<LeaveResult> {
    checkOptions(options, WAIT_RULES)
    if (!this.#isClosed) {
      this.#isClosed = true
      this.#signal?.removeEventListener('abort', this.#close)
      this.#iterators.end()
      this.#pending.rejectAll(this.#closedError())
      this.#takes.retry() // they now throw ERR_CLOSED
      this.#handover = this.#owner.onClose(this, options)
    }
    const state = await this.#handover
    return { unconfirmed: state === undefined ? [] : [state] }
  }

  /** Calls {@link close} at the end of a `using` block. The handover continues in the background. */
  [Symbol.dispose](): void {
    this.#close()
  }

  /** Awaits {@link close} at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  /** @internal Notifies listeners and iterators of a change. */
  notify(): void {
    this.#iterators.push(this.value)
    this.#takes.retry()
    if (this.listenerCount('change') > 0) safely(() => this.emit('change', this.value))
  }

  #assertOpen(): void {
    if (this.#isClosed) throw this.#closedError()
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the value "${this.name}" is closed`)
  }
}
