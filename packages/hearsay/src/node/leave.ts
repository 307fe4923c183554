import type { Logger } from './api.ts'

/** Options for `node.leave()`, and for `close()` on any handle. */
export interface LeaveOptions {
  /** How long to wait for peers to confirm this node's state, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number | undefined
  /** Stops waiting for confirmations when aborted. The node still leaves, and `leave()` still resolves. */
  readonly signal?: AbortSignal | undefined
}

/** The result of `node.leave()`, and of `close()` on any handle. */
export interface LeaveResult {
  /** The state that no peer confirmed. An empty array means that no data was lost when this node left. */
  readonly unconfirmed: readonly UnconfirmedState[]
}

/** State that a leaving node or a closing handle could not hand over to a peer. */
export interface UnconfirmedState {
  /** The kind of state: `'store'`, `'quarantine'`, `'crdt'`, `'topic'`, `'payload'`, `'vote'`, `'ring'`, or a plugin's own name. */
  readonly kind: string
  /** The name of the store, CRDT or topic, or the id of the payload. */
  readonly name: string
  /**
   * Why the state is unconfirmed: `'no-peer'` if no other member could take it over, or `'timeout'` if no member
   * confirmed in time.
   */
  readonly reason: 'no-peer' | 'timeout'
  /** Whether the state remains on this node's disk, from which a restart recovers it. */
  readonly isOnDisk: boolean
  /** For a ring: the keys that no member confirmed. */
  readonly keys?: readonly string[]
  /** A sentence that says what is affected, and what to do. */
  readonly message: string
}

/** The argument of a plugin's `drain` hook. */
export interface Drain {
  /** Aborted when the time is up. The hook must then report what is still unconfirmed, and return. */
  readonly signal: AbortSignal
  /**
   * Reports state that no peer confirmed. The state is added to the result of `leave()`, and emitted as the warning
   * `ERR_UNCONFIRMED`.
   */
  readonly report: (state: UnconfirmedState) => void
}

/** The default of {@link LeaveOptions.timeoutMs}. It is a third of the default grace period in Kubernetes. */
export const DEFAULT_LEAVE_TIMEOUT_MS = 10_000

/** The shutdown state that a node shares with the application's HTTP servers and probes. */
export interface Lifecycle {
  /** Whether a shutdown or a leave has begun. */
  isStopping: boolean
  logger?: Logger | undefined
  /** The shutdown steps that run before the HTTP servers close. They stop other members from sending requests here. */
  readonly beforeServers: Map<object, (signal: AbortSignal) => unknown>
  /** The steps that disconnect the long-lived clients of the HTTP servers. */
  readonly withServers: Map<object, () => unknown>
}

/**
 * Returns the {@link Lifecycle} of a node. The node object itself stores it, so duplicate copies of this module see the
 * same state.
 */
export function lifecycleOf(node: object): Lifecycle {
  const key = Symbol.for('hearsay.lifecycle')
  if (!(key in node))
    Object.defineProperty(node, key, { value: { isStopping: false, beforeServers: new Map(), withServers: new Map() } })
  return Reflect.get(node, key) as Lifecycle
}

/** Tracks the handles, such as stores and topics, that close while their node is leaving. `leave()` waits for them. */
export class ClosingHandles {
  /** Maps each pending close of a handle to a function that aborts the handle's handover. */
  readonly #releases = new Map<Promise<unknown>, () => void>()
  #onUnconfirmed: ((state: UnconfirmedState) => void) | undefined
  #isOverdue = false

  get isLeaving(): boolean {
    return this.#onUnconfirmed !== undefined
  }

  track(release: Promise<readonly UnconfirmedState[]>, abort: () => void): void {
    const tracked: Promise<unknown> = release
      .then((unconfirmed) => unconfirmed.forEach((state) => this.#onUnconfirmed?.(state)))
      .catch(() => {}) // the caller of `close()` gets the error
      .finally(() => this.#releases.delete(tracked))
    this.#releases.set(tracked, abort)
    if (this.#isOverdue) abort()
  }

  onLeave(onUnconfirmed: (state: UnconfirmedState) => void): void {
    this.#onUnconfirmed = onUnconfirmed
  }

  /** Aborts all handovers. Called when the leave times out or the node closes. */
  abort(): void {
    this.#isOverdue = true
    for (const abort of [...this.#releases.values()]) abort()
  }

  /** Returns a promise that resolves when the closing handles have closed, or `undefined` if no handle is closing. */
  settled(): Promise<unknown> | undefined {
    return this.#releases.size === 0 ? undefined : Promise.all(this.#releases.keys())
  }
}
