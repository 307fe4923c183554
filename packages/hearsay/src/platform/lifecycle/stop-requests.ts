import cluster from 'node:cluster'
import { constants } from 'node:os'
import { isInterruptedReady } from 'hearsay-common/io'
import { performance, setImmediate } from 'hearsay-common/node'

const SIGNALS = ['SIGTERM', 'SIGINT'] as const
/**
 * A second signal within this time is ignored. One Ctrl-C can arrive twice: from the terminal, and from a parent
 * process such as npm.
 */
const DUPLICATE_SIGNAL_MS = 1000
/** Marks the error listeners of all loaded copies of this module. */
const OWN_LISTENER = Symbol.for('hearsay.listener')
/** The names of the `unhandledRejection` listeners that PM2 adds. They only log the error. */
const PM2_LISTENERS = new Set(['uncaughtListener', 'bound onUnhandledRejection'])

/** A part of the process that must stop before the process exits. */
export interface Stoppable {
  /** Stops gracefully, and never rejects. */
  stop(cause: string): Promise<void>
  /** Called before the process exits on a second signal. */
  abort?(): void
  /** Receives a function that begins the shutdown, for causes that only the target can see. */
  subscribe?(stop: (cause: string) => void): void
  /** Whether the process can exit without losing state. */
  isSafe(): boolean
  readonly problems: {
    readonly count: number
    report(problem: string, error?: unknown): void
  }
}

/** The number of shutdowns in progress. The process exits when the last shutdown finishes. */
let running = 0

/**
 * Stops `target` and exits when the process is asked to stop, or would otherwise crash. The exit code is 1 if `target`
 * has reported a problem.
 *
 * @returns A function that removes the handlers. It has no effect once the shutdown has begun.
 */
export function onStopRequest(target: Stoppable): () => void {
  const { problems } = target
  let isStopping = false
  let signaledAt: number | undefined

  // A `ready()` that the shutdown has interrupted has lost nothing.
  const onError = (error: unknown): unknown => isInterruptedReady(error) || problems.report('uncaught exception', error)
  const onExit = (code: number): void => {
    if (code !== 0) return
    if (!target.isSafe()) problems.report('other code called process.exit() before the handover had finished')
    if (problems.count > 0) process.exitCode = 1
  }
  const stop = (cause: string): void => {
    if (isStopping) return
    isStopping = true
    running++
    process.on('uncaughtException', Object.assign(onError, { [OWN_LISTENER]: true })) // a crash would lose the state
    // PM2's listeners would print the stack of an interrupted `ready()`.
    for (const listener of process.listeners('unhandledRejection').filter(({ name }) => PM2_LISTENERS.has(name))) {
      const filtered: typeof listener = (error, promise) => isInterruptedReady(error) || listener(error, promise)
      process.off('unhandledRejection', listener)
      process.on('unhandledRejection', Object.assign(filtered, { [OWN_LISTENER]: true }))
    }
    process.on('unhandledRejection', onError).prependListener('exit', onExit)
    void target.stop(cause).then(() => {
      if (problems.count > 0) process.exitCode = 1
      return setImmediate(() => --running === 0 && exit(cause)) // after the last rejections have been reported
    })
  }

  const onSignal = (signal: (typeof SIGNALS)[number]): void => {
    signaledAt ??= performance.now()
    stop(signal)
    // A worker can get one signal both directly and, at any later time, through its primary.
    if (cluster.isWorker || performance.now() - signaledAt < DUPLICATE_SIGNAL_MS) return
    target.abort?.()
    process.exit(128 + constants.signals[signal])
  }
  // The monitor runs before the `uncaughtException` listeners, so the listener that `stop()` adds gets this error too.
  // Unlike such a listener, a monitor does not make other libraries believe that the application handles the error.
  const onCrash = (): void => {
    const isHandled = process.listeners('uncaughtException').some((listener) => !(OWN_LISTENER in listener))
    if (!isHandled || process.env['pm_id'] !== undefined) stop('uncaught exception') // PM2 adds listeners of its own
  }
  // PM2's listeners keep Node.js from turning a rejection into an uncaught exception.
  const onRejection = (error: unknown): void => {
    const isOurs = (listener: { name: string }): boolean => OWN_LISTENER in listener || PM2_LISTENERS.has(listener.name)
    if (isStopping || !process.listeners('unhandledRejection').every(isOurs)) return
    stop('unhandled rejection')
    onError(error)
  }
  const onDisconnect = (): void => {
    if (cluster.worker !== undefined) cluster.worker.exitedAfterDisconnect = true // or Node.js would exit at once
    stop('disconnect')
  }
  // SIGHUP means that the terminal was closed, and starts a shutdown. If the application has its own SIGHUP listener,
  // hearsay leaves the signal to that listener.
  const onHangUp = (): unknown => process.listeners('SIGHUP').every((other) => OWN_LISTENER in other) && stop('SIGHUP')
  const onMessage = (message: unknown): unknown => message === 'shutdown' && stop('message from PM2')

  target.subscribe?.(stop)
  for (const signal of SIGNALS) process.on(signal, onSignal)
  process.on('SIGHUP', Object.assign(onHangUp, { [OWN_LISTENER]: true })).on('uncaughtExceptionMonitor', onCrash)
  if (process.env['pm_id'] !== undefined)
    process.prependListener('unhandledRejection', Object.assign(onRejection, { [OWN_LISTENER]: true }))
  if (cluster.isWorker) process.prependListener('disconnect', onDisconnect)
  if (process.env['shutdown_with_message'] === 'true') process.on('message', onMessage)
  return () => {
    if (isStopping) return
    for (const signal of SIGNALS) process.off(signal, onSignal)
    process.off('uncaughtExceptionMonitor', onCrash).off('disconnect', onDisconnect).off('message', onMessage)
    process.off('unhandledRejection', onRejection).off('SIGHUP', onHangUp)
  }
}

/**
 * Ends the process. After SIGHUP, it raises that signal again, so that the signal kills the process as it would without
 * hearsay. `process.exit()` is avoided in that case because it runs pino's exit hook, which tries forever to write to
 * the closed terminal.
 */
function exit(cause: string): void {
  if (cause === 'SIGHUP' && process.platform !== 'win32')
    process.removeAllListeners('SIGHUP').kill(process.pid, 'SIGHUP')
  process.exit() // pid 1 ignores the signal
}
