import type { Server } from 'node:net'
import { badOption, checkOptions, DELAY, type NodeWarning, numbers, plural, withMethods } from 'hearsay-common'
import { performance, setTimeout, sleep } from 'hearsay-common/node'
import { type Lifecycle, lifecycleOf } from '../../node/leave.ts'
import { checkNode, type ManagedNode } from './probes.ts'
import { MAX_REPORTS, Problems, tryLog } from './problems.ts'
import { ServerDrain, until } from './server-drain.ts'
import { onStopRequest } from './stop-requests.ts'

/** Options for {@link handleShutdown}. */
export interface ShutdownOptions {
  /**
   * The `node:http`, `node:https` and `node:http2` servers to drain. A socket.io server that uses this node's adapter is
   * also closed. Default: every `node:http` and `node:https` server in this process.
   */
  readonly server?: Server | readonly Server[] | undefined
  /**
   * How long the servers keep accepting connections after the readiness probe starts to fail, in milliseconds. Default:
   * 0.
   */
  readonly delayMs?: number | undefined
  /**
   * The maximum time from the signal until the process exits, in milliseconds. Keep it below your platform's grace
   * period. Running requests get half of this time. Default: 25,000, or 90% of `kill_timeout` under PM2.
   *
   * If this option is not set, requests get at most 7 seconds after `delayMs`. That leaves time for the handover within
   * the 10 seconds that Docker allows.
   */
  readonly timeoutMs?: number | undefined
  /** Called after the last HTTP request, while the node still works. Stop timers, queue consumers and other servers here. */
  readonly beforeLeave?: (() => unknown) | undefined
  /**
   * The last step of the shutdown, after all handlers and singletons have ended. It runs even if an earlier step failed.
   * Close database pools and flush telemetry here.
   */
  readonly afterLeave?: (() => unknown) | undefined
}

/**
 * The deadline of each shutdown step, as a fraction of `timeoutMs`. Separate deadlines keep a hanging step from using
 * up all the time.
 */
const DEADLINES = {
  servers: 0.5,
  beforeLeave: 0.6,
  ringHandlers: 0.78,
  handover: 0.85,
  leave: 0.9,
  listeners: 0.93,
  framework: 0.97,
  afterLeave: 1,
} as const
const DEFAULT_TIMEOUT_MS = 25_000
/**
 * The longest time that running requests get to finish, unless the option `timeoutMs` is set. It is short because
 * Docker by default kills a process 10 seconds after the stop signal.
 */
const DEFAULT_DRAIN_MS = 7000
const PM2_KILL_TIMEOUT_MS = 1600
const JOIN_WAIT_MS = 2000
/** How long an event stream that answers a GET request may take to end by itself. */
const SUBSCRIPTION_GRACE_MS = 5000
/** The warnings by which a node reports an exception that it has caught. */
const ERROR_WARNINGS = new Set(['ERR_CALLBACK', 'ERR_INTERNAL', 'ERR_INVARIANT', 'ERR_SINGLETON_FAILED'])

type Step = keyof typeof DEADLINES

/**
 * Shuts the process down gracefully on SIGTERM and SIGINT: makes the readiness probe fail, waits for running requests
 * and listeners, hands the node's state over, leaves the cluster, calls `afterLeave` and exits. Call it before you
 * await `node.ready()`, and before the servers listen.
 *
 * The shutdown also starts when a `node:cluster` worker is disconnected from its primary, on an uncaught exception or
 * unhandled rejection for which the application has no listener, and when the node stops with `ERR_INVARIANT`.
 *
 * The exit code is normally 0. It is 1 after an uncaught exception, if a step failed, or if work was cut off. It is
 * also 1 if the node could not hand over state that is not on disk. That last rule does not apply to a node that has no
 * seeds and has been alone. The reason goes to the node's logger, or else to standard error.
 *
 * A second signal makes the process exit immediately. It is ignored in a worker, and within one second of the first
 * signal. After SIGHUP, the process ends by that signal instead of with an exit code.
 *
 * @returns A function that removes the handlers. The handlers are also removed automatically once the node has left.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * import { createServer } from 'node:http'
 * const server = createServer((_request, response) => response.end('hello')).listen(8080)
 * handleShutdown(node, { server })
 */
export function handleShutdown(node: ManagedNode, options: ShutdownOptions = {}): () => void {
  checkNode('handleShutdown()', node)
  const shutdown = new Shutdown(node, options)
  return shutdown.onStopRequest(() => shutdown.finish())
}

/**
 * The shutdown sequence. Its three stages are {@link drain}, {@link leave} and {@link finish}. Each stage first
 * completes the one before it, runs only once, and never rejects. A framework can run its own hooks between them.
 */
export class Shutdown {
  readonly servers: ServerDrain
  readonly problems: Problems
  readonly #node: ManagedNode
  readonly #lifecycle: Lifecycle
  readonly #options: ShutdownOptions
  readonly #timeoutMs: number
  /** The messages of the warnings that the application has seen. */
  readonly #warned = new Set<string>()
  readonly #stages: { drain?: Promise<void>; leave?: Promise<void>; finish?: Promise<void> } = {}
  #startedAt = 0
  #cutting: Promise<void> | undefined
  #hasLeft = false

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(node: ManagedNode, options: ShutdownOptions) {
    this.#timeoutMs = checkShutdownOptions(options)
    this.#node = node
    this.#options = options
    this.#lifecycle = lifecycleOf(node)
    this.#lifecycle.timeoutAdvice = adviceOnTimeout(options)
    this.problems = new Problems(this.#lifecycle.logger)
    this.servers = new ServerDrain(options.server && [options.server].flat())
  }

  /**
   * When the process must stop: drains, calls `complete`, and exits. Returns a function that removes the handlers, which
   * is also called when the node has left by other means.
   */
  onStopRequest(complete: () => Promise<void>): () => void {
    const removeHandlers = onStopRequest({
      problems: this.problems,
      isSafe: () => this.#hasLeft,
      subscribe: (stop) => {
        this.#lifecycle.onFailure = (cause) => {
          process.exitCode = 1
          void Promise.resolve(cause).then(stop)
        }
      },
      stop: (cause) => this.drain(cause).then(complete),
    })
    const dispose = (): void => {
      removeHandlers()
      this.#lifecycle.onFailure = undefined
      if (this.#stages.drain === undefined) this.servers.dispose()
    }
    // If the node has closed by itself, the servers still have to drain.
    this.#node.once('close', () => this.#lifecycle.isStopping && dispose())
    return dispose
  }

  /** Stops accepting requests, waits for the running ones, and calls `beforeLeave`. */
  drain(cause = 'close'): Promise<void> {
    return (this.#stages.drain ??= this.#drain(cause))
  }

  /** Waits for the running listeners, hands the state over, and closes the node. */
  leave(): Promise<void> {
    return (this.#stages.leave ??= this.drain().then(() => this.#leave()))
  }

  /** Calls `afterLeave`. */
  finish(): Promise<void> {
    return (this.#stages.finish ??= this.leave().then(() =>
      this.run('afterLeave', 'afterLeave', this.#options.afterLeave),
    ))
  }

  /** Runs a step, and reports a problem if it fails or misses its deadline. */
  async run(name: string, step: Step, action: (() => unknown) | undefined): Promise<void> {
    if (!(await this.#attempt(name, step, action)))
      this.problems.report(`${name} did not finish in time: ${this.#lifecycle.timeoutAdvice}`)
  }

  async #drain(cause: string): Promise<void> {
    const { servers, problems } = this
    const { beforeServers, withServers, work, logger } = this.#lifecycle
    const { delayMs = 0, beforeLeave } = this.#options
    const timeoutMs = this.#timeoutMs
    this.#startedAt = performance.now()
    this.#lifecycle.isStopping = true
    this.#lifecycle.reportProblem = (problem, error) => problems.report(problem, error)
    this.#lifecycle.handlerTimeMs = () => this.#remainingMs('ringHandlers')
    this.#lifecycle.onWarning = (warning) => this.#onWarning(warning)
    tryLog(logger, 'info', { cause, timeoutMs }, 'shutting down')

    const drainEnd = this.#deadline('servers')
    const diversionEnd = AbortSignal.timeout(Math.ceil(timeoutMs / 4))
    const divertPeers = (): unknown => Promise.all([...beforeServers.values()].map((step) => step(diversionEnd)))
    await Promise.all([this.#attempt('draining the rings', 'servers', divertPeers), delayMs > 0 && sleep(delayMs)])
    await servers.prepareClose(drainEnd)
    const subscriptionsEnd = AbortSignal.timeout(Math.ceil(Math.min(SUBSCRIPTION_GRACE_MS, timeoutMs / 5)))
    const closing = servers.close(drainEnd, subscriptionsEnd)
    // Long-polling requests would keep the server from closing. `io.close()` also waits for all other connections.
    void this.#attempt('closing socket.io', 'servers', () =>
      Promise.all([...withServers.values()].map((end) => end(drainEnd))),
    )
    const unfinished = await closing
    if (unfinished[0] !== undefined) {
      const limitMs = this.#limitMs('servers')
      const remedy = limitMs < DEADLINES.servers * timeoutMs ? 'set timeoutMs' : this.#lifecycle.timeoutAdvice
      const advice = `${remedy} to give requests more than ${limitMs} ms, and end each response even if its client has gone`
      problems.report(
        `${plural(unfinished.length, 'request')} did not finish in time, such as ${unfinished[0]}: ${advice}`,
      )
    }
    this.#cutting = servers.destroy(drainEnd, work) // `beforeLeave` may wait for those connections
    await this.run('beforeLeave', 'beforeLeave', beforeLeave)
  }

  async #leave(): Promise<void> {
    const node = this.#node
    const { work } = this.#lifecycle
    await this.#cutting
    this.servers.dispose()
    // A seed may have admitted the node already, and must be known to be notified of the leave.
    if (!node.isClosed && node.members().length === 1)
      await Promise.race([
        node.seedsTried,
        sleep(Math.min(JOIN_WAIT_MS, this.#remainingMs('beforeLeave')), { ref: false }),
      ])

    // Peers keep causing calls until the node has left, so wait only for the calls that are running now.
    this.#lifecycle.acceptsMessages = false
    let running = work.busy()
    await until(() => (running = work.busy(running)).length === 0, this.#deadline('beforeLeave'))
    const isStandalone = this.#lifecycle.isStandalone() // its memory was never meant to outlast it
    const leaving = node.leave({ timeoutMs: this.#remainingMs('handover') })
    await this.#attempt('leaving', 'leave', () => leaving) // only the gossip of the leave can be late, and its first round is out
    await this.run('closing the node', 'afterLeave', async () => {
      await node.close()
      const lost = (await leaving).unconfirmed.filter(
        ({ isOnDisk, reason }) => !isOnDisk && !(isStandalone && reason === 'no-peer'),
      )
      for (const { message } of lost) if (!this.#warned.has(message)) this.problems.report(message)
      const names = lost.filter(({ message }) => this.#warned.has(message)).map(({ kind, name }) => `${kind} "${name}"`)
      if (names.length > 0)
        this.problems.report(`${names.slice(0, MAX_REPORTS).join(', ')} may be lost: see the ERR_UNCONFIRMED warnings`)
    })

    await until(() => work.busy().length === 0, this.#deadline('listeners'))
    for (const description of new Set(work.busy().map((task) => task.description)))
      this.problems.report(`${description} did not finish in time: ${this.#lifecycle.timeoutAdvice}`)
    this.#hasLeft = true
  }

  #onWarning({ code, message, cause }: NodeWarning): void {
    if (ERROR_WARNINGS.has(code)) this.problems.report(message, cause)
    if (this.#lifecycle.logger !== undefined || this.#node.listenerCount('warning') > 0) this.#warned.add(message)
  }

  /** Runs a step, and resolves with whether it ended before its deadline. */
  #attempt(name: string, step: Step, action: (() => unknown) | undefined): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), this.#remainingMs(step))
      void (async () => action?.())()
        .catch((error: unknown) => this.problems.report(`${name} failed`, error))
        .finally(() => {
          timer.close()
          return resolve(true)
        })
    })
  }

  #deadline(step: Step): AbortSignal {
    return AbortSignal.timeout(this.#remainingMs(step))
  }

  #remainingMs(step: Step): number {
    return Math.max(1, Math.ceil(this.#startedAt + this.#limitMs(step) - performance.now()))
  }

  /** Returns the time from the signal to a step's deadline. */
  #limitMs(step: Step): number {
    const { delayMs = 0, timeoutMs } = this.#options
    const shareMs = DEADLINES[step] * this.#timeoutMs
    return step === 'servers' && timeoutMs === undefined ? Math.min(shareMs, delayMs + DEFAULT_DRAIN_MS) : shareMs
  }
}

/** Validates the shutdown options, and returns the timeout. */
function checkShutdownOptions(options: ShutdownOptions): number {
  const server = withMethods('', 'address', 'close', 'prependListener')
  const { delayMs = 0, timeoutMs = defaultTimeoutMs() } = checkOptions(options, {
    server: {
      expected: 'an http.Server, such as the result of app.listen(), or an array of them',
      test: (value) => [value].flat().every((one) => server.test(one)),
    },
    delayMs: DELAY,
    timeoutMs: numbers(100, 3_600_000),
    beforeLeave: 'function',
    afterLeave: 'function',
  })
  if (delayMs < DEADLINES.servers * timeoutMs) return timeoutMs
  throw badOption(`delayMs is ${delayMs}, but must be less than half of timeoutMs, which is ${timeoutMs}`, 'delayMs')
}

/** Says which setting gives a shutdown more time. PM2 kills the process at `kill_timeout`, whatever `timeoutMs` is. */
function adviceOnTimeout({ timeoutMs }: ShutdownOptions): string {
  if (process.env['pm_id'] === undefined) return 'raise timeoutMs'
  return timeoutMs === undefined ? "raise PM2's kill_timeout" : "raise both timeoutMs and PM2's kill_timeout"
}

/** Returns the default shutdown timeout. Under PM2, it depends on the application's `kill_timeout`. */
function defaultTimeoutMs(): number {
  const { pm_id: id, kill_timeout: own, PM2_KILL_TIMEOUT: global } = process.env
  return id === undefined ? DEFAULT_TIMEOUT_MS : 0.9 * (Number(own) || Number(global) || PM2_KILL_TIMEOUT_MS)
}
