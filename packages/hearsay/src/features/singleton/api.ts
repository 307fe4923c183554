import type { Member } from '../../node/api.ts'
import type { Handle, HandleEvents } from '../../plugin-api/handle.ts'
import type { QuorumApi } from '../quorum/index.ts'
import type { RingOptions } from '../ring/index.ts'
import type { StrongStore } from '../strong-store/index.ts'

/** The method that the singleton plugin adds to a node. */
export interface SingletonApi extends QuorumApi {
  /**
   * Runs a task on only one member. That member holds a lease in a strong store. The task's signal is aborted before
   * the lease can expire, unless the process is paused. To guard against pauses, pass the task's `fencingToken` with
   * each write, so that the receiver can reject writes from a former owner.
   *
   * @throws {HearsayError} `ERR_BUSY`, `ERR_BAD_OPTION`, `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [singleton()] })
   * const store = etcdStore({ endpoints: ['http://127.0.0.1:2379'] })
   * node.singleton('billing', ({ fencingToken }) => console.log(`billing with token ${fencingToken}`), { store })
   */
  singleton(name: string, task: SingletonTask<number>, options: StrictSingletonOptions): Singleton
  /**
   * Runs a task on a single member, chosen from the members that call this method with the same name. If the chosen
   * member leaves or fails, the task starts on another member. Otherwise the task does not move.
   *
   * During a partition, only the side with a quorum runs the task. A paused process cannot abort its task until it
   * resumes, so a run on another machine can overlap with it. A process with the same data directory waits for it.
   *
   * @param name - 1 to 100 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BUSY` if this node already has the singleton. Also `ERR_BAD_OPTION`, `ERR_ABORTED` or
   *   `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [singleton()] })
   * node.singleton('reports', ({ signal }) => {
   *   const timer = setInterval(() => console.log('sending reports'), 60_000)
   *   signal.addEventListener('abort', () => clearInterval(timer))
   * })
   */
  singleton(name: string, task: SingletonTask, options?: SingletonOptions): Singleton
}

/**
 * The task of a singleton. It must stop when `signal` aborts. On a graceful handover, the next owner starts the task
 * only after the returned promise has settled.
 *
 * If the task returns, it is not started again while this node remains the owner. If the task throws, the node warns
 * with `ERR_SINGLETON_FAILED` and restarts it. The restart delay begins at 1 second and doubles up to 30 seconds. A
 * task that is aborted because the process has paused gets the same warning, and a delay from the second time on.
 *
 * With the `store` option, each run gets a higher `fencingToken` than all earlier runs on any member. The token is the
 * `createRevision` of the key `singleton/NAME` in that store.
 */
export type SingletonTask<Token = number | undefined> = (context: {
  readonly signal: AbortSignal
  readonly fencingToken: Token
}) => unknown

/** Options for `node.singleton()`. */
export interface SingletonOptions extends Pick<RingOptions, 'tags'> {
  /** Whether the task runs only on the side of a partition that has a quorum, and not on each. Default: `true`. */
  readonly requireQuorum?: boolean | undefined
  /**
   * How long to wait for the task's previous run to finish, in milliseconds. The wait starts when the previous run's
   * `signal` is aborted. Default: 10000.
   */
  readonly handoffTimeoutMs?: number | undefined
  /** Closes the singleton when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** Options for a strict singleton, which holds a lease in a strong store. All members must use the same store. */
export interface StrictSingletonOptions extends Pick<SingletonOptions, 'handoffTimeoutMs' | 'signal'> {
  /**
   * The strong store to use. Pass the result of `etcdStore()`, or pass `node.strongStore` if the node uses
   * `embeddedStore()`. The task does not run while the store is unavailable.
   */
  readonly store: StrongStore
  /**
   * The lease's time to live, in milliseconds: how long the other members wait before they replace a dead owner. At
   * least 1000. Default: 10000.
   */
  readonly leaseTtlMs?: number | undefined
}

/**
 * This node's handle to a singleton.
 *
 * `ready()` resolves when this node has learned who the {@link owner} is, or that there is none. Unless
 * `requireQuorum` is false, it also waits for this node's vote. After `close()`, only other
 * members can run the task. If the task is running on this node, `close()` first stops it and waits for it to
 * finish. By default, `close()` waits at most `handoffTimeoutMs`.
 */
export interface Singleton extends Handle<SingletonEvents> {
  /** Whether the task has been started on this node, and its signal has not been aborted. */
  readonly isRunning: boolean
  /**
   * Returns the member that is running the task or is about to run it, as far as this node knows. Returns undefined if
   * there is none.
   */
  owner(): Member | undefined
}

/** The events of a singleton. */
export interface SingletonEvents extends HandleEvents {
  /** The singleton's owner has changed. `owner` is undefined if there is no owner. */
  change: [owner: Member | undefined]
  /** The task is about to start on this node. */
  start: []
  /** The task's signal was aborted. `reason` is the abort reason. */
  stop: [reason: Error]
}
