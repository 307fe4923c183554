import { HearsayError, type NodeWarning } from 'hearsay-common'
import type { Host } from '../host/host.ts'
import type { Logger } from './api.ts'
import { RunningWork } from './running-work.ts'

/** Options for `node.leave()`, and for `close()` on any handle. */
export interface LeaveOptions {
  /**
   * How long to wait for peers to confirm that they have received this node's state, in milliseconds. Default: 10,000.
   */
  readonly timeoutMs?: number | undefined
  /** Aborting this signal ends the wait for confirmations. The node still leaves, and `leave()` still resolves. */
  readonly signal?: AbortSignal | undefined
}

/** The result of `node.leave()`, and of `close()` on any handle. */
export interface LeaveResult {
  /**
   * Lists the state that could not be confirmed as handed over to a peer. An empty array means that no data was lost.
   */
  readonly unconfirmed: readonly UnconfirmedState[]
}

/** State that could not be handed over to a peer when the node left or a handle closed. */
export interface UnconfirmedState {
  /** The kind of state: `'store'`, `'quarantine'`, `'crdt'`, `'topic'`, `'payload'`, `'vote'`, `'ring'`, or a plugin's own name. */
  readonly kind: string
  /** The name of the store, CRDT or topic, or the id of the payload. */
  readonly name: string
  /**
   * Why the state is unconfirmed: `'no-peer'` if no other member was available to receive it, or `'timeout'` if no
   * member confirmed in time.
   */
  readonly reason: 'no-peer' | 'timeout'
  /** Whether the state remains on this node's disk. If so, the node recovers the state when it restarts. */
  readonly isOnDisk: boolean
  /** For a ring: the keys whose handoff was not confirmed, or whose work was cut off. */
  readonly keys?: readonly string[]
  /** A sentence that describes what is affected and what to do about it. */
  readonly message: string
}

/** The argument of a plugin's `drain` hook. */
export interface Drain {
  /** Aborted when the time is up. The hook must then report what is still unconfirmed, and return. */
  readonly signal: AbortSignal
  /**
   * Reports state that no peer has confirmed. The report appears in the result of `leave()` and in an `ERR_UNCONFIRMED`
   * warning.
   */
  readonly report: (state: UnconfirmedState) => void
}

/** The default of {@link LeaveOptions.timeoutMs}. It is a third of the default grace period in Kubernetes. */
export const DEFAULT_LEAVE_TIMEOUT_MS = 10_000

/** The shutdown state that a node shares with the application's HTTP servers and probes. */
export interface Lifecycle {
  /** Whether a shutdown or a leave has begun. */
  isStopping: boolean
  /** False from just before a shutdown's handover. A topic's listener that started later could not use the node. */
  acceptsMessages: boolean
  readonly work: RunningWork
  /** Returns whether the node has no seeds, and knows no member other than the workers of its own application. */
  isStandalone: () => boolean
  /** Set during a shutdown. Reports an error that no caller gets, and makes the exit code 1. */
  reportProblem?: (problem: string, error: unknown) => void
  /** Set during a shutdown. A `warning` listener in its place would stop the node from printing warnings. */
  onWarning?: (warning: NodeWarning) => void
  /** Set during a shutdown. Returns how much longer a ring's handler may keep its key, in milliseconds. */
  handlerTimeMs?: () => number
  /**
   * Set by the graceful shutdown. Called when the node cannot keep running, to end the process with exit code 1 so that
   * its supervisor restarts it.
   */
  onFailure?: ((cause: string) => void) | undefined
  /** Returns whether the node has a map open that needs a quorum. Without one, the node is then not ready. */
  needsQuorum?: () => boolean
  /** Returns whether the node can join its cluster only after a restart, as a new machine. */
  needsRestart?: () => boolean
  /** What the user should do if work does not finish before the shutdown's deadline. */
  timeoutAdvice: string
  logger?: Logger | undefined
  /** The node's host, whose timers may run in virtual time. */
  timers?: Host | undefined
  /**
   * The shutdown steps that run before the HTTP servers close. These steps stop other members from sending requests to
   * this node.
   */
  readonly beforeServers: Map<object, (signal: AbortSignal) => unknown>
  /** The shutdown steps that disconnect long-lived HTTP clients. */
  readonly withServers: Map<object, (signal: AbortSignal) => unknown>
}

/**
 * Returns the {@link Lifecycle} of a node. The state is stored on the node object, so that all loaded copies of this
 * module share it.
 */
export function lifecycleOf(node: object): Lifecycle {
  const key = Symbol.for('hearsay.lifecycle')
  if (!(key in node)) {
    const steps = { beforeServers: new Map(), withServers: new Map() }
    const flags = { isStopping: false, acceptsMessages: true, isStandalone: () => false }
    const value: Lifecycle = { ...flags, timeoutAdvice: 'raise timeoutMs', work: new RunningWork(), ...steps }
    Object.defineProperty(node, key, { value: () => value }) // a function, so that no printer finds the servers' keys
  }
  return (Reflect.get(node, key) as () => Lifecycle)()
}

/**
 * Makes a shutdown wait for a handler's result. A handler that fails because the node no longer accepts its calls was
 * cut off, and the shutdown reports that.
 */
export function trackHandler(node: object, description: string, result: Promise<unknown>): void {
  const lifecycle = lifecycleOf(node)
  const end = lifecycle.work.begin({ description })
  result.then(end, (error: unknown) => {
    end()
    if (error instanceof HearsayError && error.code === 'ERR_CLOSED')
      lifecycle.reportProblem?.(`${description} did not finish in time: ${lifecycle.timeoutAdvice}`, error)
  })
}

/** Tracks the handles (stores, topics and so on) that are closing while the node leaves. `leave()` waits for them. */
export class ClosingHandles {
  /** Maps the promise of each pending close to a function that aborts its handover. */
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

  /**
   * Returns a promise that resolves once every closing handle has finished closing. Returns `undefined` if no handle is
   * closing.
   */
  settled(): Promise<unknown> | undefined {
    return this.#releases.size === 0 ? undefined : Promise.all(this.#releases.keys())
  }
}
