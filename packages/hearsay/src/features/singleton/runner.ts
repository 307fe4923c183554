import { errorMessage, HearsayError } from 'hearsay-common'
import { bindContext, detached, type ReadyCheck, Waiters } from 'hearsay-common/io'
import type { Member } from '../../node/api.ts'
import { type LeaveOptions, lifecycleOf, type UnconfirmedState } from '../../node/leave.ts'
import { type Context, log } from '../../plugin-api/context.ts'
import { Handle, handleContext } from '../../plugin-api/handle.ts'
import type { Singleton, SingletonEvents, SingletonOptions, SingletonTask } from './api.ts'
import type { Election } from './election.ts'
import type { PauseWatch } from './pause-watch.ts'

const MIN_BACKOFF_MS = 1000
const MAX_BACKOFF_MS = 30_000

const PAUSE_ADVICE = 'move blocking work to a worker thread, or raise pauseToleranceMs'

interface RunnerOptions extends Pick<SingletonOptions, 'signal'> {
  readonly handoffTimeoutMs: number
  readonly pauses: PauseWatch
}

/** Why a run ended before its task had finished. */
interface Failure {
  readonly what: string
  readonly detail: string
  readonly cause?: unknown
  readonly isPause?: boolean
}

/** Describes a task that has not stopped in time. */
export function overlapOf(name: string): UnconfirmedState {
  const message = `the task of singleton "${name}" has not stopped in time after its signal was aborted, and may overlap with the next run`
  return { kind: 'singleton', name, reason: 'timeout', isOnDisk: false, message }
}

/** Returns whether an error is only the task's reaction to its aborted signal. */
function isAbort(error: unknown, signal: AbortSignal): boolean {
  const { name, code, cause } = (error ?? {}) as Partial<HearsayError>
  return error === signal.reason || cause === signal.reason || name === 'AbortError' || code === 'ERR_ABORTED'
}

/** Runs a task while this node is the winner of an election. */
export class SingletonRunner extends Handle<SingletonEvents> implements Singleton {
  readonly #context: Context
  readonly #election: Election
  readonly #task: SingletonTask
  readonly #timeoutMs: number
  readonly #onStop: () => void
  readonly #pauses: PauseWatch
  readonly #waiters: Waiters
  #running: AbortController | undefined
  #ownerName: string | undefined
  #isStopped = false

  constructor(
    context: Context,
    name: string,
    election: Election,
    task: SingletonTask,
    { handoffTimeoutMs, signal, pauses }: RunnerOptions,
    onStop: () => void,
  ) {
    super(context, 'singleton', name, signal)
    this.#context = handleContext(context, 'singleton', name)
    this.#election = election
    this.#task = bindContext(task)
    this.#timeoutMs = handoffTimeoutMs
    this.#onStop = onStop
    this.#pauses = pauses
    this.#waiters = new Waiters(context.host)
    election.onChange(() => {
      if (!election.isOwner)
        this.#abort(new HearsayError('ERR_ABORTED', `this node no longer owns singleton "${name}"`))
      else if (this.isRunning) election.reassert?.()
      this.#waiters.notify()
      this.#emitChange()
    })
    detached(() => this.#loop()).catch(() => {}) // it ends when the waiters are closed
  }

  get isRunning(): boolean {
    this.#context.host.reportLag()
    return this.#running !== undefined
  }

  /** Read by `createProbes()`. */
  get requiresQuorum(): boolean {
    return this.#election.requiresQuorum === true
  }

  owner(): Member | undefined {
    return this.#isStopped ? undefined : this.#election.owner()
  }

  protected override readyCheck(): ReadyCheck {
    return this.#election.readyCheck()
  }

  protected override async release(options: LeaveOptions): Promise<UnconfirmedState[]> {
    const isOverlapping = !this.#isStopped && !(await this.#election.close(options)) && !this.#isStopped
    this.stop()
    return isOverlapping ? [overlapOf(this.name)] : []
  }

  protected override get closeTimeoutMs(): number {
    return Math.max(super.closeTimeoutMs, this.#timeoutMs)
  }

  /** Aborts the task permanently. Does not wait for the task to end. */
  stop(): void {
    if (this.#isStopped) return
    const error = this.closedError()
    this.#isStopped = true
    this.#onStop()
    this.#election.stop?.()
    this.#waiters.close(error)
    this.#abort(error)
    void this.close()
  }

  async #loop(): Promise<void> {
    const { host, warn } = this.#context
    for (let backoffMs = MIN_BACKOFF_MS; ; ) {
      await this.#waiters.wait(() => this.#election.isCandidate)
      const term = await this.#election.claim().catch(() => undefined)
      if (term === undefined) {
        await this.#waiters.sleep(10)
        continue
      }
      const startedAt = host.now()
      const failure = await this.#run(term.fencingToken).finally(() => term.release())
      if (failure === undefined || host.now() - startedAt > MAX_BACKOFF_MS) backoffMs = MIN_BACKOFF_MS
      if (failure === undefined) continue
      const delayMs = failure.isPause === true ? backoffMs - MIN_BACKOFF_MS : backoffMs // one pause may be an accident
      const message = `the task of singleton "${this.name}" ${failure.what}, and restarts in ${delayMs} ms: ${failure.detail}`
      warn({ code: 'ERR_SINGLETON_FAILED', message, cause: failure.cause })
      await this.#waiters.sleep(delayMs)
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)
    }
  }

  /**
   * Runs the task. Resolves once the task's signal has aborted and the task has settled. The result says if the task
   * threw before the abort, or if a pause caused the abort.
   */
  async #run(fencingToken: number | undefined): Promise<Failure | undefined> {
    if (this.#isStopped || !this.#election.isOwner) return undefined
    const { signal } = (this.#running = new AbortController())
    const run: { isSettled: boolean; failure?: Failure } = { isSettled: false }
    signal.addEventListener('abort', () => {
      const pausedMs = Math.round(this.#pauses.recentMs)
      if (pausedMs === 0 || run.isSettled || this.isClosed || lifecycleOf(this.#context.node).isStopping) return
      run.failure ??= {
        what: `was aborted after the process had paused for ${pausedMs} ms`,
        detail: PAUSE_ADVICE,
        isPause: true,
      }
    })
    log(this.#context, { singleton: this.name }, 'singleton started')
    this.dispatch('start')
    void (async () => {
      try {
        if (!signal.aborted) await this.#task({ signal, fencingToken })
      } catch (cause) {
        if (!signal.aborted) {
          run.failure = { what: 'failed', detail: errorMessage(cause), cause }
          this.#abort(new HearsayError('ERR_ABORTED', `the task of singleton "${this.name}" failed`, { cause }))
        } else if (!isAbort(cause, signal)) {
          const message = `the task of singleton "${this.name}" failed while it was stopping: ${errorMessage(cause)}`
          this.#context.warn({ code: 'ERR_SINGLETON_FAILED', message, cause })
        }
      }
      run.isSettled = true
      this.#waiters.notify()
    })()
    await this.#waiters
      .wait(() => signal.aborted)
      .finally(() => log(this.#context, { singleton: this.name }, 'singleton stopped'))
    if (!(await this.#waiters.wait(() => run.isSettled, { timeoutMs: this.#timeoutMs }))) this.#warnOfOverlap()
    return run.failure
  }

  #warnOfOverlap(): void {
    this.#context.warn({ code: 'ERR_HANDOFF_TIMEOUT', message: overlapOf(this.name).message })
  }

  #emitChange(): void {
    if (this.isClosed) return
    const owner = this.owner()
    if (owner?.name === this.#ownerName) return
    this.#ownerName = owner?.name
    this.dispatch('change', owner)
  }

  #abort(reason: HearsayError): void {
    const running = this.#running
    if (running === undefined) return
    this.#running = undefined
    running.abort(reason)
    this.dispatch('stop', reason)
  }
}
