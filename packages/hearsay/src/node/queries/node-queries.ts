import { copyPayload } from '../copy-payload.ts'
import type { Message } from '../../core/message.ts'
import type { QueryAnswerEvent, QueryEndEvent, QueryEvent } from '../../protocols/membership/serf/events.ts'
import type { Query } from '../../protocols/membership/serf/messages.ts'
import { defaultQueryTimeoutMs, type Queries } from '../../protocols/membership/serf/queries.ts'
import { matchesFilters } from '../../protocols/membership/serf/query-filter.ts'
import { PART_OVERHEAD } from '../../protocols/membership/swim/gossiper.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { INTERNAL_QUERY_HANDLERS, type InternalQueryContext } from './internal-query-handlers.ts'
import type { QueryOptions } from './query-api.ts'
import { validateQuery, toQueryFilters, isInternal, PING } from './query-options.ts'
import { ReceivedQuery } from './received-query.ts'
import { RunningQuery } from './running-query.ts'
import { matchesTags } from './tag-expression.ts'

/** The size of the type byte that precedes a user message. */
const USER_BYTE = 1
/** The most that the length prefix can grow with the payload, in bytes. */
const LENGTH_BYTES = 4
const EMPTY_PAYLOAD = new Uint8Array(0)

/** Tracks a node's outgoing queries as streams and dispatches its incoming queries. */
export class NodeQueries {
  readonly #queries: Queries
  readonly #context: InternalQueryContext
  readonly #runtime: Runtime
  readonly #running = new Map<Query, { readonly stream: RunningQuery; readonly sentAt: number }>()
  #isClosed = false

  constructor(queries: Queries, context: InternalQueryContext) {
    this.#queries = queries
    this.#context = context
    this.#runtime = context.runtime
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
   * Sends a query without checking its name, so internal queries are allowed.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE`.
   */
  sendUnchecked(name: string, payload: Uint8Array, options: QueryOptions): RunningQuery {
    const { node, options: settings } = this.#context
    const live = node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
    const { ack: wantsAcks = true, relay: relayFactor = 0 } = options
    const timeoutMs =
      options.timeoutMs ?? defaultQueryTimeoutMs(settings.swim.gossipIntervalMs, settings.serf, live.length)
    const filters = toQueryFilters(options)
    const query = this.#queries.compose({ name, payload, filters, wantsAcks, relayFactor, timeoutMs })
    this.#assertFits(query, settings.serf.queryLimit, `query "${name}"`)
    const recipients = live.filter((member) =>
      matchesFilters(filters, member.name, (tagFilters) => matchesTags(member.tags, tagFilters)),
    )
    const names = recipients.map((member) => member.name)
    const stream = new RunningQuery(names, name === PING ? 'ack' : 'response', options, () => this.#end(query))
    this.#running.set(query, { stream, sentAt: this.#now() })
    this.#runtime.run(() => this.#queries.send(query))
    stream.endIfDone()
    return stream
  }

  /** Handles an event from the query layer. Returns the query if it is an incoming one for the application. */
  onEvent(event: QueryEvent | QueryAnswerEvent | QueryEndEvent): ReceivedQuery | undefined {
    if (event.type === 'query') return this.#onQuery(event)
    const running = this.#running.get(event.query)
    if (running === undefined) return undefined
    if (event.type === 'query-end') running.stream.end()
    else {
      const { isAck, from, payload } = event
      running.stream.push({ type: isAck ? 'ack' : 'response', from, payload, afterMs: this.#now() - running.sentAt })
    }
    return undefined
  }

  close(): void {
    this.#isClosed = true
    for (const { stream } of [...this.#running.values()]) stream.end()
  }

  #onQuery({ query, deadline }: QueryEvent): ReceivedQuery | undefined {
    const { book } = this.#runtime
    // Keep the address: a non-member's peer id may be reused before the response is sent.
    const address = query.source === undefined ? undefined : book.addressOf(query.source)
    const respond = (payload: Uint8Array): void =>
      this.#respond({ ...query, source: address && book.intern(address.ip, address.port) }, payload)
    if (!isInternal(query.name)) {
      return new ReceivedQuery(query, deadline, { now: () => this.#now(), respond })
    }
    const response = INTERNAL_QUERY_HANDLERS[query.name]?.(this.#context, query.payload, this.#maxResponseBytes(query))
    if (response instanceof Promise) void response.then((result) => (this.#isClosed ? undefined : respond(result)))
    else if (response !== undefined) respond(response)
    return undefined
  }

  #respond(query: Query, payload: Uint8Array): void {
    if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
    const response = this.#queries.composeResponse(query, payload)
    this.#assertFits(response, this.#context.options.serf.queryResponseLimit, `the response to query "${query.name}"`)
    this.#runtime.run(() => this.#queries.respond(query, response))
  }

  /** Returns the maximum size of a response payload, in bytes. */
  #maxResponseBytes(query: Query): number {
    const { env } = this.#runtime
    const empty = env.sizeOf(this.#queries.composeResponse(query, EMPTY_PAYLOAD)) - USER_BYTE
    return this.#effectiveLimit(this.#context.options.serf.queryResponseLimit) - empty - LENGTH_BYTES
  }

  #now(): number {
    return this.#runtime.env.now()
  }

  #end(query: Query): void {
    this.#running.delete(query)
    this.#runtime.run(() => this.#queries.cancel(query))
  }

  /** As in Serf, the limit applies to the encoded size. */
  #assertFits(message: Message, limit: number, label: string): void {
    const maxBytes = this.#effectiveLimit(limit)
    const size = this.#runtime.env.sizeOf(message) - USER_BYTE
    if (size <= maxBytes) return
    const advice = 'send a reference to the data instead'
    throw new HearsayError('ERR_TOO_LARGE', `${label} is ${size} bytes, the limit is ${maxBytes}: ${advice}`)
  }

  /** Caps a configured limit at what fits in one packet. */
  #effectiveLimit(limit: number): number {
    return Math.min(limit, this.#runtime.env.packetBudget - PART_OVERHEAD - USER_BYTE)
  }
}
