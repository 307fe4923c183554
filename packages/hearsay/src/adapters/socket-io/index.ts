import {
  badOption,
  checkOptions,
  HearsayError,
  matching,
  TIMEOUT,
  type WarningCode,
  WarningRateLimiter,
} from 'hearsay-common'
import { bindCallbacks } from 'hearsay-common/io'
import type { Adapter } from 'socket.io-adapter'
import type { TopicGap } from '../../features/topics/index.ts'
import { lifecycleOf } from '../../node/leave.ts'
import { HearsayAdapter } from './adapter.ts'
import { closeServer } from './close-server.ts'
import { Channel } from './channel.ts'
import type { Namespace } from './packet-codec.ts'
import type { AdapterNode } from './servers.ts'

/** Options for {@link createAdapter}. */
export interface AdapterOptions {
  /**
   * A name that separates this application from others in the same cluster. It has 1 to 64 characters, each a letter, a
   * digit or one of `._:/#-`. Default: `'socket.io'`.
   */
  readonly key?: string | undefined
  /**
   * How long `fetchSockets()` and `serverSideEmitWithAck()` wait for the other servers, in milliseconds. `io.timeout()`
   * overrides it for `fetchSockets()`. Default: 5000.
   */
  readonly requestsTimeout?: number | undefined
  /**
   * Called when this server's clients have missed events, or may have missed them. By default, a process warning is
   * emitted.
   */
  readonly onGap?: ((gap: TopicGap) => void) | undefined
  /**
   * Receives the errors that socket.io cannot pass to a caller. For example, emitting an event after the node has
   * closed causes `ERR_CLOSED`. By default, each error is emitted as a process warning, or during a shutdown makes
   * the exit code 1.
   */
  readonly onError?: ((error: Error) => void) | undefined
}

/** The open channels, by node and key. After a server closes, its channel stays open until all calls have finished. */
const channels = new WeakMap<AdapterNode, Map<string, Channel>>()

/**
 * Creates a socket.io adapter that connects the servers of a hearsay cluster. It replaces `@socket.io/redis-adapter`.
 *
 * If socket.io's parser cannot encode a value, `emit()` throws `ERR_NOT_PLAIN` and sends nothing. An event above 16 MiB
 * reaches only the local clients, and `onError` gets `ERR_TOO_LARGE`.
 *
 * @throws {HearsayError} `ERR_UNSUPPORTED` if the node has `broadcasts: false`; `ERR_BAD_OPTION`; `ERR_CLOSED`.
 *   `io.adapter()` throws `ERR_UNSUPPORTED` if the server has `connectionStateRecovery`, and `ERR_BAD_OPTION` if
 *   another server uses the same node and key.
 * @example
 * import { Server } from 'socket.io'
 * import { createAdapter } from 'hearsay/socket.io'
 *
 * const io = new Server(3000, { adapter: createAdapter(node) })
 * io.to('room 1').emit('hello', 'from any server')
 */
export function createAdapter(node: AdapterNode, options: AdapterOptions = {}): (nsp: unknown) => Adapter {
  if (typeof (node as Partial<AdapterNode> | null | undefined)?.topic !== 'function')
    throw badOption('the first argument of createAdapter() must be a node: await createNode()')
  checkOptions(options, {
    key: matching(/^[\w.:/#-]{1,64}$/, '1 to 64 letters, digits and "._:/#-"'),
    requestsTimeout: TIMEOUT,
    onGap: 'function',
    onError: 'function',
  })
  const reportError = (error: Error): void => {
    const { reportProblem } = lifecycleOf(node)
    if (reportProblem === undefined) warnOfError(error)
    else reportProblem('an operation of socket.io did not reach all servers', error)
  }
  const { key = 'socket.io', requestsTimeout = 5000, onGap = warnOfGap, onError = reportError } = bindCallbacks(options)
  const byKey = channels.get(node) ?? new Map<string, Channel>()
  const channel = byKey.get(key) ?? new Channel(node, key, { onGap, onError })
  channels.set(node, byKey.set(key, channel))

  // not an arrow function, because socket.io calls it with `new`
  return function (nsp) {
    const { server } = nsp as Namespace
    if (server['_opts']?.connectionStateRecovery) {
      const message = 'the hearsay adapter does not support connectionStateRecovery: remove that option'
      throw new HearsayError('ERR_UNSUPPORTED', message)
    }
    const adapter = new HearsayAdapter(nsp as Namespace, channel, requestsTimeout, lifecycleOf(node).work)
    channel.reporter = { onGap, onError }
    lifecycleOf(node).withServers.set(channel, (signal) => closeServer(server, channel.namespaces, signal))
    return adapter
  }
}

const warnings = new WarningRateLimiter(Date.now)

function warnOfGap({ from, reason }: TopicGap): void {
  const message = `clients may have missed events from ${from ?? 'another server'} (${reason}); see the option onGap`
  warn('ERR_MISSED_MESSAGES', message, from)
}

function warnOfError(error: Error): void {
  warn((error as HearsayError).code, `an operation did not reach all servers: ${error.message}`)
}

function warn(code: WarningCode, message: string, peer?: string): void {
  if (warnings.allows({ code, message, peer })) process.emitWarning(`socket.io: ${message}`, 'HearsayWarning', code)
}
