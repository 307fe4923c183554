import type { Server } from 'node:net'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { badOption, checkOptions, DELAY, isError, numbers, plural, withMethods } from 'hearsay-common'
import { errorCode } from 'hearsay-common/node'
import type { Logger } from '../../node/api.ts'
import { lifecycleOf } from '../../node/leave.ts'
import { checkNode, type ManagedNode } from './probes.ts'
import { ServerDrain } from './server-drain.ts'

/** Options for {@link handleShutdown}. */
export interface ShutdownOptions {
  /**
   * The HTTP servers to drain. A socket.io server that uses this node's adapter is also closed. Default: every
   * `node:http` and `node:https` server that has received a request in this process.
   */
  readonly server?: Server | readonly Server[] | undefined
  /**
   * How long the servers keep accepting connections after the readiness probe starts to fail, in milliseconds. Default:
   * 0.
   */
  readonly delayMs?: number | undefined
  /**
   * The maximum time from the signal until the process exits, in milliseconds. Keep it below your platform's grace
   * period. Default: 25,000, or 90% of `kill_timeout` under PM2.
   */
  readonly timeoutMs?: number | undefined
  /** Called after the last HTTP request, while the node still works. Stop timers, queue consumers and other servers here. */
  readonly beforeLeave?: (() => unknown) | undefined
  /**
   * The last step of the shutdown. It runs even if an earlier step failed. Flush telemetry and close database pools
   * here.
   */
  readonly afterLeave?: (() => unknown) | undefined
}

const SIGNALS = ['SIGTERM', 'SIGINT'] as const
/**
 * The deadline of each shutdown step, as a fraction of `timeoutMs`. Separate deadlines keep a hanging step from using
 * up all the time.
 */
const DEADLINES = { servers: 0.5, beforeLeave: 0.6, handover: 0.85, leave: 0.9, afterLeave: 1 } as const
const DEFAULT_TIMEOUT_MS = 25_000
const PM2_KILL_TIMEOUT_MS = 1600
/**
 * A second signal within this time is ignored. One Ctrl-C can arrive twice: from the terminal, and from a parent
 * process such as npm.
 */
const DUPLICATE_SIGNAL_MS = 1000
const JOIN_WAIT_MS = 2000
/**
 * The maximum number of errors reported during a shutdown. It prevents an endless loop if reporting an error causes
 * another error.
 */
const MAX_REPORTS = 100

/** The number of shutdowns in progress, one per node. The process exits when the last shutdown finishes. */
let running = 0

/**
 * Shuts the process down gracefully on SIGTERM and SIGINT: makes the readiness probe fail, drains the HTTP servers,
 * hands the node's state over, leaves the cluster and exits. Call it before you await `node.ready()`, and before the
 * servers listen.
 *
 * The exit code is normally 0. It is 1 if a step failed, a request was cut off, or the node could not hand over state
 * that is not on disk. The reason goes to the node's logger, or else to standard error. A second signal makes the
 * process exit immediately, unless the two signals are within one second of each other.
 *
 * @returns A function that removes the signal handlers. The handlers are also removed automatically once the node has
 *   left.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * import { createServer } from 'node:http'
 * const server = createServer((_request, response) => response.end('hello')).listen(8080)
 * handleShutdown(node, { server })
 */
export function handleShutdown(node: ManagedNode, options: ShutdownOptions = {}): () => void {
  return watchSignals(node, options).dispose
}

/** Implements {@link handleShutdown}. */
export function watchSignals(
  node: ManagedNode,
  options: ShutdownOptions,
): { servers: ServerDrain; dispose: () => void } {
  checkNode('handleShutdown()', node)
  const timeoutMs = checkShutdownOptions(options)
  const servers = new ServerDrain(options.server && [options.server].flat())
  let signaledAt: number | undefined
  const onSignal = (signal: (typeof SIGNALS)[number]): void => {
    if (signaledAt === undefined) {
      signaledAt = performance.now()
      running++
      void shutDown(node, servers, { ...options, timeoutMs }, signal).then(() => --running === 0 && process.exit())
    } else if (performance.now() - signaledAt >= DUPLICATE_SIGNAL_MS) process.exit(128 + constants.signals[signal])
  }
  const dispose = (): void => {
    if (signaledAt !== undefined) return
    for (const signal of SIGNALS) process.off(signal, onSignal)
    servers.dispose()
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  // If the node has closed by itself, the servers still have to drain.
  node.once('close', () => lifecycleOf(node).isStopping && dispose())
  return { servers, dispose }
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

/** Returns the default shutdown timeout. Under PM2, it depends on the application's `kill_timeout`. */
function defaultTimeoutMs(): number {
  const { pm_id: id, kill_timeout: own, PM2_KILL_TIMEOUT: global } = process.env
  return id === undefined ? DEFAULT_TIMEOUT_MS : 0.9 * (Number(own) || Number(global) || PM2_KILL_TIMEOUT_MS)
}

/** Runs the shutdown, and never rejects. Sets `process.exitCode` if anything fails. */
async function shutDown(
  node: ManagedNode,
  servers: ServerDrain,
  { delayMs = 0, timeoutMs, beforeLeave, afterLeave }: ShutdownOptions & { readonly timeoutMs: number },
  signal: string,
): Promise<void> {
  const lifecycle = lifecycleOf(node)
  const { logger } = lifecycle
  const startedAt = performance.now()
  const remainingMs = (step: keyof typeof DEADLINES): number =>
    Math.max(1, Math.ceil(startedAt + DEADLINES[step] * timeoutMs - performance.now()))
  let reports = 0
  const fail = (problem: string, err?: unknown): void => {
    process.exitCode = 1
    if (++reports > MAX_REPORTS) return
    if (!tryLog(logger, 'error', isError(err) ? { err } : {}, `shutdown: ${problem}`))
      process.stderr.write(`hearsay: shutdown: ${problem}${err === undefined ? '' : `: ${inspect(err)}`}\n`)
  }
  /** Runs a shutdown step, and resolves with whether it ended before its deadline. */
  const attempt = (
    name: string,
    step: keyof typeof DEADLINES,
    action: (() => unknown) | undefined,
  ): Promise<boolean> => {
    const work = (async () => action?.())().catch((error: unknown) => fail(`${name} failed`, error))
    return Promise.race([work.then(() => true), sleep(remainingMs(step), false)])
  }
  const run: (...args: Parameters<typeof attempt>) => Promise<void> = async (name, ...rest) => {
    if (!(await attempt(name, ...rest))) fail(`${name} did not finish in time: raise timeoutMs`)
  }
  // A crash would lose the state. ERR_CLOSED is expected, as from a pending `await node.ready()`.
  process.on('uncaughtException', (error) => errorCode(error) === 'ERR_CLOSED' || fail('uncaught exception', error))
  lifecycle.isStopping = true
  tryLog(logger, 'info', { signal, timeoutMs }, 'shutting down')

  const drainEnd = AbortSignal.timeout(remainingMs('servers'))
  await Promise.all([attempt('draining the rings', 'servers', () => divertPeers(node, timeoutMs / 4)), sleep(delayMs)])
  await servers.endKeepAlive(drainEnd)
  const closing = servers.close(drainEnd)
  void attempt('closing socket.io', 'servers', () => closeClients(node)) // it also waits for all other connections
  const unfinished = await closing
  if (unfinished[0] !== undefined) {
    const example = `${unfinished[0].method} ${unfinished[0].url?.replace(/\?.*/, '').slice(0, 200)}`
    fail(`${plural(unfinished.length, 'request')} did not finish in time, such as ${example}: raise timeoutMs`)
  }
  await Promise.all([run('beforeLeave', 'beforeLeave', beforeLeave), servers.destroy(drainEnd)])

  // A seed may have admitted the node already, and must be known to be notified of the leave.
  if (!node.isClosed && node.members().length === 1)
    await Promise.race([node.seedsTried, sleep(Math.min(JOIN_WAIT_MS, remainingMs('beforeLeave')))])
  const warned = new Set<string>()
  if (logger !== undefined || node.listenerCount('warning') > 0)
    node.on('warning', ({ message }) => warned.add(message))
  const leaving = node.leave({ timeoutMs: remainingMs('handover') })
  await attempt('leaving', 'leave', () => leaving) // only the gossip of the leave can be late, and its first round is out
  await run('closing the node', 'afterLeave', async () => {
    await node.close()
    const lost = (await leaving).unconfirmed.filter(({ isOnDisk }) => !isOnDisk)
    for (const { message } of lost) if (!warned.has(message)) fail(message)
    const names = lost.filter(({ message }) => warned.has(message)).map(({ kind, name }) => `${kind} "${name}"`)
    if (names.length > 0)
      fail(`${names.slice(0, MAX_REPORTS).join(', ')} may be lost: see the ERR_UNCONFIRMED warnings`)
  })
  await run('afterLeave', 'afterLeave', afterLeave)
}

/** Logs a line, and returns whether that succeeded. Catches errors, because a closed logger can throw. */
function tryLog(logger: Logger | undefined, level: keyof Logger, fields: object, message: string): boolean {
  try {
    logger?.[level](fields, message)
    return logger !== undefined
  } catch {
    return false
  }
}

/** Hands this node's ring keys over to other members, so that they stop forwarding HTTP requests to this node. */
export async function divertPeers(node: ManagedNode, timeoutMs: number): Promise<void> {
  const signal = AbortSignal.timeout(Math.ceil(timeoutMs))
  await Promise.all([...lifecycleOf(node).beforeServers.values()].map((step) => step(signal)))
}

/** Disconnects socket.io clients. Their long-polling requests would otherwise keep the server from closing. */
export async function closeClients(node: ManagedNode): Promise<void> {
  await Promise.all([...lifecycleOf(node).withServers.values()].map((step) => step()))
}
