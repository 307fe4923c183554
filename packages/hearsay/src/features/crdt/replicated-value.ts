import { checkOptions, HearsayError, SIGNAL, WAIT_RULES } from 'hearsay-common'
import { type ReadyCheck, Waiters, type WaitOptions, withWaitLimits } from 'hearsay-common/io'
import type { LeaveOptions, UnconfirmedState } from '../../node/leave.ts'
import { Handle, type HandleEvents } from '../../plugin-api/handle.ts'
import type { Context } from '../../plugin-api/context.ts'
import { Iterators } from '../../plugin-api/iterators.ts'
import type { BoundedCounter } from './protocol/types/bounded-counter.ts'
import { Escrow, type EscrowResult } from './protocol/types/escrow.ts'
import type { Stock } from './protocol/types/stock.ts'

const DEFAULT_TAKE_TIMEOUT_MS = 10_000
/** How often `take()` retries while the value is unchanged. */
const TAKE_RETRY_MS = 250

/** Options for `node.crdt` and for the methods of a {@link ReplicatedValue}. */
export interface CrdtOptions {
  /**
   * A signal passed to `node.crdt` closes the value when it aborts. A signal passed to a method stops that operation.
   */
  readonly signal?: AbortSignal | undefined
}

/** The `node.crdt` options for a value that has no folder of its own. */
export interface OpenCrdtOptions extends CrdtOptions {
  /** With `false`, the value stays in memory, even if the node has a `dataDir`. */
  readonly durable?: false | undefined
}

/** The `node.crdt` options for a value that is kept in a folder of its own. */
export interface DurableCrdtOptions extends CrdtOptions {
  /**
   * The folder in which this value is stored. The folder is created if necessary. Each value needs its own folder on
   * each node.
   */
  readonly durable: string
}

/** The events that a {@link ReplicatedValue} emits. */
export interface ReplicatedValueEvents<Api> extends HandleEvents {
  /** Emitted after a local or remote change. */
  change: [value: Api]
}

/** The node services that a {@link ReplicatedValue} uses. */
export interface ReplicatedValueOwner<Api> {
  readonly context: Context
  /** Creates the CRDT object for one handle. The object calls `assertOpen` before each change. */
  createValue(assertOpen: () => void): Api
  readyCheck(): ReadyCheck
  /** Resolves when all updates made so far are on disk. */
  flush(): Promise<void>
  /**
   * Called when a handle closes. Closing the last handle hands the state over to a peer. Resolves with a report if the
   * handover was incomplete.
   */
  onClose(closed: ReplicatedValue<Api>, options: LeaveOptions): Promise<UnconfirmedState | undefined>
}

/**
 * A handle to a named CRDT (conflict-free replicated data type). Any node can update it at any time, and the replicas
 * converge once they have received the same updates.
 *
 * `ready()` first waits for this node to join the cluster. It then resolves once the node has synced with a complete
 * replica, or has heard from every member that may have a replica, and has merged the closed copies in the live members'
 * data directories. If the peers' states cannot be merged, it rejects with `ERR_TOO_LARGE` or `ERR_UNAVAILABLE`. It also
 * rejects with `ERR_UNAVAILABLE` if the value's replicas crashed before sending their state, or if its only copy is
 * unreadable.
 *
 * If this is the node's last handle to the value, `close()` waits for a peer to confirm that the peer has merged the
 * whole state.
 *
 * @example
 * const likes = node.crdt('likes', GCounter)
 * likes.on('change', (counter) => console.log(counter.value))
 * likes.value.add(1)
 */
export class ReplicatedValue<Api> extends Handle<ReplicatedValueEvents<Api>> {
  /**
   * The id of this replica: the node name plus a random suffix. A value that is closed and reopened gets a new id,
   * because two writers with the same id would overwrite each other's updates.
   */
  readonly replica: string
  /** The CRDT itself. Reads and updates are local and synchronous. Updates throw `ERR_CLOSED` after `close()`. */
  readonly value: Api
  readonly #owner: ReplicatedValueOwner<Api>
  readonly #iterators = new Iterators<Api>()
  /** The pending `flush()` calls. Closing the value saves the updates, so these calls are not rejected on close. */
  readonly #flushes: Waiters
  readonly #takes: Waiters

  /** @internal Use `node.crdt`. */
  constructor(owner: ReplicatedValueOwner<Api>, name: string, replica: string, { signal }: CrdtOptions) {
    super(owner.context, 'crdt', name, signal)
    this.#owner = owner
    this.#flushes = new Waiters(owner.context.host)
    this.#takes = new Waiters(owner.context.host, { pollMs: TAKE_RETRY_MS })
    this.replica = replica
    this.value = owner.createValue(() => this.assertOpen())
  }

  /**
   * Resolves when all updates so far, both local and remote, are on this node's disk. On a newly opened value, the
   * first update must also wait until this node obtains an id to write under. That usually takes one round trip, and
   * never more than 3 seconds.
   *
   * @throws {HearsayError} `ERR_UNSUPPORTED` if the value is not durable; `ERR_FILE` or `ERR_DISK_FULL` if its storage has
   *   failed; `ERR_TIMEOUT`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * likes.value.add(1)
   * await likes.flush()
   */
  async flush(options: WaitOptions = {}): Promise<void> {
    checkOptions(options, WAIT_RULES)
    this.assertOpen()
    await withWaitLimits(this.#owner.context.host, 'flush()', options, (signal) =>
      this.#flushes.run(() => this.#owner.flush(), signal),
    )
  }

  /**
   * Spends units of a `Stock` or `BoundedCounter`. Unlike `value.take()`, this method waits for the first sync. If this
   * node lacks the rights to spend that many units, the method also waits for rights from a reserve or from other
   * nodes. If the promise rejects, nothing was spent.
   *
   * @param amount - A positive integer. Default: 1.
   * @param options - `timeoutMs` defaults to 10,000.
   * @returns `{ granted: true }`, or `{ granted: false }` with a `reason` of `'sold-out'` or `'stranded'`.
   * @throws {HearsayError} `ERR_TIMEOUT` if the rights have not arrived within `timeoutMs`; `ERR_UNSUPPORTED` for a value of
   *   another type; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const result = await node.crdt('tickets', Stock).take(2, { timeoutMs: 3000 })
   * console.log(result.granted ? 'booked' : result.reason)
   */
  async take(
    this: ReplicatedValue<Api> & { readonly value: Stock | BoundedCounter },
    amount = 1,
    options: WaitOptions = {},
  ): Promise<EscrowResult> {
    const { signal, timeoutMs = DEFAULT_TAKE_TIMEOUT_MS } = checkOptions(options, WAIT_RULES)
    const value: unknown = this.value
    if (!(value instanceof Escrow))
      throw new HearsayError('ERR_UNSUPPORTED', `take() needs a Stock or a BoundedCounter, which "${this.name}" is not`)
    const attempt = (): EscrowResult | undefined => {
      const result = value.take(amount)
      return !result.granted && result.reason === 'pending' ? undefined : result
    }
    const result = await this.#takes.wait(attempt, { signal, timeoutMs })
    if (result !== undefined) return result
    const problem = `take() did not get the rights within ${timeoutMs} ms, and nothing was taken`
    throw new HearsayError('ERR_TIMEOUT', `${problem}: try again, and check the connections to the value's other nodes`)
  }

  /**
   * Yields the CRDT whenever it changes from now on, whether the change is local or remote. Changes are coalesced, so a
   * slow consumer sees only the latest state. The iterator finishes when the handle closes or the signal aborts.
   *
   * @example
   * for await (const counter of likes.changes()) console.log(counter.value)
   */
  changes(options: CrdtOptions = {}): AsyncIterableIterator<Api> {
    return this.#iterators.open({ limit: 1, ...checkOptions(options, { signal: SIGNAL }) })
  }

  protected override readyCheck(): ReadyCheck {
    return this.#owner.readyCheck()
  }

  protected override async release(options: LeaveOptions): Promise<UnconfirmedState[]> {
    this.#iterators.end()
    this.#takes.close(this.closedError())
    const state = await this.#owner.onClose(this, options)
    return state === undefined ? [] : [state]
  }

  /** @internal Notifies listeners and iterators of a change. */
  notify(): void {
    this.#iterators.push(this.value)
    // in a microtask, because an attempt can itself change the value
    if (this.#takes.size > 0) void Promise.resolve().then(() => this.#takes.notify())
    if (this.listenerCount('change') > 0) this.dispatch('change', this.value)
  }
}
