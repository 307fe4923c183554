import { copyPayload, HearsayError, isVisitor } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { QueryEvent } from '../../membership/serf/events.ts'
import type { Query, SerfMessage } from '../../membership/serf/messages.ts'
import { defaultQueryTimeoutMs } from '../../membership/serf/queries.ts'
import type { SerfLayer } from '../../node/membership-layers.ts'
import type { Plugin, PluginContext } from '../../node/plugin.ts'
import type { QueryOptions } from './query-api.ts'
import { validateQuery, toQueryFilters, selectRecipients, isInternal, PING } from './query-options.ts'
import { ReceivedQuery } from './received-query.ts'
import { RunningQuery } from './running-query.ts'
import { ExpressionBudget } from './expression-budget.ts'
import { compileTagFilters } from './tag-expression.ts'

/** The number of bytes reserved for a payload's length prefix, which grows with the payload. */
const LENGTH_BYTES = 4
const EMPTY_PAYLOAD = new Uint8Array(0)

/**
 * Handles an internal query. It may return `undefined` to send no response. It must never reject.
 * @param maxBytes - The maximum size of the response.
 */
export type InternalQueryHandler = (
  payload: Uint8Array,
  maxBytes: number,
) => Uint8Array | undefined | Promise<Uint8Array>

/** The internal plugin that sends and answers Serf queries. The `serf`, `keys` and `diagnostics` plugins use it. */
export function queryEngine(): Plugin<QueryEngine> {
  return { name: 'query-engine', isInternal: true, setup: (context) => new QueryEngine(context) }
}

/** Dispatches a node's incoming queries, and tracks each outgoing query as a stream. */
export class QueryEngine {
  readonly #context: PluginContext
  readonly #serf: SerfLayer
  readonly #running = new Map<
    Query,
    { readonly stream: RunningQuery; readonly sentAt: number; readonly visitors: readonly string[] }
  >()
  readonly #handlers = new Map<string, InternalQueryHandler>()
  #listener: ((query: ReceivedQuery) => void) | undefined

  constructor(context: PluginContext) {
    const { serf } = context.membership
    this.#context = context
    this.#serf = serf.layer
    const budget = new ExpressionBudget()
    serf.layer.queries.setTagMatcher((filters) => {
      try {
        return compileTagFilters(filters, budget.nextMessage(this.#now()))(context.node.tags)
      } catch (error) {
        if (error instanceof RangeError)
          context.warn({ code: 'ERR_TOO_LARGE', message: `ignored a query: ${error.message}` })
        return false // as in Serf, an invalid expression matches nothing
      }
    })
    serf.on('query', (event) => this.#onQuery(event))
    serf.on('query-answer', ({ query, isAck, from, payload }) => {
      const running = this.#running.get(query)
      if (isVisitor(from) && running?.visitors.includes(from) !== true) return
      running?.stream.push({ type: isAck ? 'ack' : 'response', from, payload, afterMs: this.#now() - running.sentAt })
    })
    serf.on('query-end', ({ query }) => this.#running.get(query)?.stream.end())
    context.hook('close', () => {
      for (const { stream } of [...this.#running.values()]) stream.end()
    })
  }

  /**
   * Sets the handler of an internal query. Internal queries that have no handler, such as `_serf_ping`, are only
   * acknowledged.
   */
  handle(name: `_serf_${string}` | `_hearsay_${string}`, handler: InternalQueryHandler): void {
    this.#handlers.set(name, handler)
  }

  /** Sets the listener for all queries that are not internal. */
  onQuery(listener: (query: ReceivedQuery) => void): void {
    this.#listener = listener
  }

  /**
   * Validates and sends an application query.
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_TOO_LARGE` or `ERR_ABORTED`.
   */
  send(name: string, payload: string | Uint8Array, options: QueryOptions): RunningQuery {
    const bytes = copyPayload(payload)
    validateQuery(name, bytes, options)
    return this.sendUnchecked(name, bytes, options)
  }

  /**
   * Sends a query without checking its name, so that internal queries can be sent too.
   * @param alsoTo - A peer that also receives the query. It need not be a member.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE`.
   */
  sendUnchecked(name: string, payload: Uint8Array, options: QueryOptions, alsoTo?: PeerId): RunningQuery {
    const { node, settings, membership } = this.#context
    const live = node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
    const { ack: wantsAcks = true, relay: relayFactor = 0 } = options
    const timeoutMs =
      options.timeoutMs ?? defaultQueryTimeoutMs(settings.swim.gossipIntervalMs, settings.serf, live.length)
    const filters = toQueryFilters(options)
    const visitors = options.nodes?.filter(isVisitor) ?? [] // they count only if they are named
    const names = [...selectRecipients(live, filters), ...visitors]
    const query = this.#serf.queries.compose({ name, payload, filters, wantsAcks, relayFactor, timeoutMs })
    this.#assertFits(query, settings.serf.queryLimit, `query "${name}"`)
    const stream = new RunningQuery(names, name === PING ? 'ack' : 'response', options, () => this.#end(query))
    this.#running.set(query, { stream, sentAt: this.#now(), visitors })
    this.#context.run(() => this.#serf.queries.send(query))
    if (alsoTo !== undefined) this.#context.run(() => membership.swim.layer.sendTo(alsoTo, query))
    stream.endIfDone()
    return stream
  }

  #onQuery({ query, deadline }: QueryEvent): void {
    const { node, membership } = this.#context
    // Keep the address: a non-member's peer id may be reused before the response is sent.
    const address = query.source === undefined ? undefined : membership.addresses.addressOf(query.source)
    const respond = (payload: Uint8Array): void =>
      this.#respond({ ...query, source: address && membership.addresses.peerAt(address.ip, address.port) }, payload)
    if (!isInternal(query.name)) {
      return this.#listener?.(new ReceivedQuery(query, deadline, { now: () => this.#now(), respond }))
    }
    const respondIfOpen = (payload: Uint8Array | undefined): void => {
      if (payload !== undefined && !node.isClosed) respond(payload)
    }
    const response = this.#handlers.get(query.name)?.(query.payload, this.#maxResponseBytes(query))
    if (response instanceof Promise) void response.then(respondIfOpen)
    else respondIfOpen(response)
  }

  #respond(query: Query, payload: Uint8Array): void {
    this.#context.assertOpen()
    const response = this.#serf.queries.composeResponse(query, payload)
    this.#assertFits(response, this.#context.settings.serf.queryResponseLimit, `the response to query "${query.name}"`)
    this.#context.run(() => this.#serf.queries.respond(query, response))
  }

  /** Returns the maximum size of a response payload, in bytes. */
  #maxResponseBytes(query: Query): number {
    const empty = this.#serf.sizeOf(this.#serf.queries.composeResponse(query, EMPTY_PAYLOAD))
    return this.#effectiveLimit(this.#context.settings.serf.queryResponseLimit) - empty - LENGTH_BYTES
  }

  #now(): number {
    return this.#context.host.now()
  }

  #end(query: Query): void {
    this.#running.delete(query)
    this.#context.run(() => this.#serf.queries.cancel(query))
  }

  /** Throws if a message exceeds a limit. As in Serf, the limit applies to the encoded size. */
  #assertFits(message: SerfMessage, limit: number, label: string): void {
    const maxBytes = this.#effectiveLimit(limit)
    const size = this.#serf.sizeOf(message)
    if (size <= maxBytes) return
    const advice = 'send a reference to the data instead'
    throw new HearsayError('ERR_TOO_LARGE', `${label} is ${size} bytes, the limit is ${maxBytes}: ${advice}`)
  }

  /** Returns the configured limit, reduced if necessary to what fits in one packet. */
  #effectiveLimit(limit: number): number {
    return Math.min(limit, this.#serf.maxMessageBytes)
  }
}
