import { badOption, checkName, checkOptions, type Rules, WAIT_RULES } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { TraceContext } from '../../core/trace-context.ts'
import type { Plugin, PluginContext } from '../../node/plugin.ts'
import { CODEC } from '../../plugin-api/codec.ts'
import { DrainState } from '../../plugin-api/drain-state.ts'
import type { Handle } from '../../plugin-api/handle.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import type { RequestHandlerOptions, RequestContext, RequestHandler, RequestOptions, RpcApi, RpcStats } from './api.ts'
import { type CallCodec, openHandler, resolveCallCodec } from './call-codec.ts'
import { RpcClient } from './client.ts'
import { Outbox } from './outbox.ts'
import { crossesQuarantine, isRequest, RPC_PROTOCOL, RPC_TAGS, RpcLayer } from './protocol.ts'
import { RecentResponses } from './recent-responses.ts'
import { checkedPayload, RpcServer } from './server.ts'

export {
  type RequestHandlerOptions,
  RemoteError,
  type RequestContext,
  type RequestHandler,
  type RequestOptions,
  type RpcApi,
  type RpcStats,
} from './api.ts'
export {
  type CallCodec,
  type CallInput,
  type CallValue,
  hasParts,
  openHandler,
  resolveCallCodec,
} from './call-codec.ts'
export { checkedPayload, describeError } from './server.ts'

/** The key under which request options carry a trace context. Used by features that trace their own operations. */
export const TRACE_CONTEXT: unique symbol = Symbol('traceContext')

/** The option of a handler that keeps getting requests until the node has left. */
export const WHILE_LEAVING: unique symbol = Symbol('whileLeaving')

type CallOptions = RequestOptions & { readonly codec?: CallCodec | undefined }

const REQUEST_RULES: Rules<CallOptions> = { ...WAIT_RULES, codec: CODEC }
const BYTES = resolveCallCodec()
const REQUESTS = new OperationChannel('hearsay:request')
const HANDLERS = new OperationChannel('hearsay:handle')
/** The name prefix of hearsay's internal rpc methods, which distinguishes them from the application's methods. */
const INTERNAL = 'hearsay.'
const RESERVED = /^(?:hearsay\.|_hearsay_)/
/** @internal A handler option that lets hearsay's own code use a reserved name without being a plugin of the node. */
export const BUILT_IN: unique symbol = Symbol.for('hearsay.builtIn')
const HANDOVER_TIMEOUT_MS = 3000
const QUARANTINED = 'a quarantine separates the member from this node'
const MEMBER_GONE = 'the member failed, left or restarted'

/**
 * Adds request/response calls between members: `node.handle()` and `node.request()`. Every node has this plugin.
 *
 * @example
 * const caller: Plugin<{ ping(member: string): Promise<Uint8Array> }> = {
 *   name: 'ping',
 *   setup(context) {
 *     const { handle, request } = context.use(rpc())
 *     handle('ping', () => 'pong')
 *     return { ping: (member) => request(member, 'ping') }
 *   },
 * }
 */
export function rpc(): Plugin<RpcApi, never, { readonly rpc: RpcStats }> {
  return {
    name: 'rpc',
    setup(context) {
      const { node, membership } = context
      const mounted = context.mount(RPC_PROTOCOL, (env) => new RpcLayer(env))
      const outbox = new Outbox(context, mounted)
      const client = new RpcClient(context, mounted, outbox)
      const responses = new RecentResponses(context.host, outbox)
      const server: RpcServer = new RpcServer(
        node.name,
        outbox,
        () => context.countDrop('ERR_OVERLOADED'),
        (peer, method): unknown => server.servedWhileLeaving.has(method) || responses.add(peer, method),
      )
      const hasLeft = (): boolean => membership.swim.layer.find(node.name)?.state === 'left'
      const onLost = (peer: PeerId, reason: string): void => {
        client.onLost(peer, reason, hasLeft())
        server.onLost(peer, reason)
        outbox.clear(peer)
        responses.delete(peer)
      }

      mounted.on('received', ({ from, message }) => {
        if (isRequest(message)) {
          if (membership.isExcluded(from) && !crossesQuarantine(message.method))
            return context.countDrop('ERR_MEMBER_QUARANTINED')
          server.onRequest(from, membership.nameOf(from) ?? '', message)
          // A member's last requests can be read after it has gone. Their responses could reach its successor.
          if (from !== membership.self && !mounted.peers.includes(from)) onLost(from, MEMBER_GONE)
        } else if (message.tag === RPC_TAGS.cancel) server.onCancel(from, message.id)
        else if (message.tag === RPC_TAGS.flush) server.onFlush(from, message.id)
        else if (message.tag === RPC_TAGS.flushed) responses.onFlushed(from, message.id)
        else client.onResponse(from, message)
      })
      mounted.on('unsent', ({ message, reason }) => {
        if (isRequest(message)) client.onUnsent(message.id, reason)
      })
      mounted.on('timeout', ({ id }) => client.onTimeout(id))
      mounted.on('connection-lost', ({ peer }) => onLost(peer, 'the connection broke'))
      mounted.on('member-gone', ({ member: { peer } }) => onLost(peer, MEMBER_GONE))
      membership.onExcluded((peer) => {
        client.onLost(peer, QUARANTINED, hasLeft(), crossesQuarantine)
        server.onLost(peer, QUARANTINED, crossesQuarantine)
      })

      context.hook('leave', ({ signal }) => server.leave(signal)) // before the drain, so that running handlers can still write
      const state: DrainState = new DrainState(context, async ({ report }) => {
        const unfinished = (): string[] => server.unfinishedMethods.filter((method) => !method.startsWith(INTERNAL))
        await state.until(() => responses.flush() && server.running === 0 && unfinished().length === 0)
        for (const name of new Set([...server.runningMethods, ...unfinished(), ...responses.unconfirmed])) {
          const message = `requests for "${name}" were unfinished when the leave timed out: their callers get ERR_MEMBER_LOST`
          report({ kind: 'request', name, reason: 'timeout', isOnDisk: false, message })
        }
      })
      context.hook('close', () => {
        client.close()
        server.close()
      })
      context.stats(() => {
        const { requests, failed, pending } = client
        return { rpc: { requests, failed, pending, handled: server.handled, running: server.running } }
      })

      const traced = (method: string, handler: RequestHandler<never, unknown>): typeof handler => {
        if (typeof handler !== 'function' || checkName('method', method).startsWith(INTERNAL)) return handler
        return (value, call: RequestContext) =>
          HANDLERS.hasSubscribers
            ? HANDLERS.trace({ node, method, from: call.from, traceContext: call.traceContext }, () =>
                handler(value, call),
              )
            : handler(value, call)
      }
      function handle(
        this: unknown,
        name: string,
        handler: RequestHandler<never, unknown>,
        options: RequestHandlerOptions = {},
      ): Handle {
        const isApplication = this !== api && !(BUILT_IN in Object(options)) // a plugin calls it on its own API
        if (isApplication && RESERVED.test(checkName('method', name)))
          throw badOption(`method "${name}": names that begin with "hearsay." or "_hearsay_" are reserved`)
        return openHandler(context, name, traced(name, handler), options, (onRequest) => {
          if (WHILE_LEAVING in options) server.servedWhileLeaving.add(name)
          return server.handle(name, onRequest)
        })
      }
      const request = async (
        to: unknown,
        method: string,
        value?: unknown,
        options: CallOptions & { readonly [TRACE_CONTEXT]?: TraceContext | undefined } = {},
      ): Promise<unknown> => {
        context.assertOpen()
        const { codec } = checkOptions<CallOptions>(options, REQUEST_RULES)
        const codecs = codec === undefined ? BYTES : resolveCallCodec(codec)
        const payload = checkedPayload(codecs.request.encode(value), 'request')
        const member = nameOf(to)
        checkName('method', method)
        if (!REQUESTS.hasSubscribers || method.startsWith(INTERNAL))
          return codecs.response.decode(await client.request(member, method, payload, options, options[TRACE_CONTEXT]))
        return REQUESTS.trace({ node, method, member }, async ({ traceContext }) =>
          codecs.response.decode(await client.request(member, method, payload, options, traceContext)),
        )
      }
      const api = { handle, request } as RpcApi
      return api
    },
  }
}

function nameOf(member: unknown): string {
  const name: unknown = typeof member === 'object' ? Reflect.get(member ?? {}, 'name') : member
  if (typeof name === 'string') return name
  throw badOption('the first argument of request() must be a member or its name')
}

/**
 * Sends a leaving node's state to one member that is staying, as one request per payload. Members are tried in name
 * order, so that during a rolling restart the handovers tend to go to the same member.
 * @returns Whether a member has accepted all payloads.
 */
export async function handOver(
  context: PluginContext,
  method: string,
  payloads: readonly (string | Uint8Array)[],
  signal: AbortSignal,
): Promise<boolean> {
  const peers = context.node.members().filter(({ self, status }) => !self && status === 'alive')
  for (const name of peers.map((peer) => peer.name).toSorted()) {
    try {
      for (const payload of payloads)
        await context.use(rpc()).request(name, method, payload, { timeoutMs: HANDOVER_TIMEOUT_MS, signal })
      return true
    } catch {
      // the next member may accept it
    }
  }
  return false
}
