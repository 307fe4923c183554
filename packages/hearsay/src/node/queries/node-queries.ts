import { ownBytes } from '../own-bytes.ts'
import type { Message } from '../../core/message.ts'
import type { QueryAnswerEvent, QueryEndEvent, QueryEvent } from '../../protocols/membership/serf/events.ts'
import type { Query } from '../../protocols/membership/serf/messages.ts'
import { defaultQueryMs, type Queries } from '../../protocols/membership/serf/queries.ts'
import { isFor } from '../../protocols/membership/serf/query-filter.ts'
import { PART_OVERHEAD } from '../../protocols/membership/swim/gossiper.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { INTERNAL_ANSWERS, type Knowledge } from './internal-answers.ts'
import type { QueryOptions } from './query-api.ts'
import { checkQuery, filtersOf, isInternal, PING } from './query-options.ts'
import { ReceivedQuery } from './received-query.ts'
import { RunningQuery } from './running-query.ts'
import { matchesTags } from './tag-expression.ts'

/** The type byte of a user message. */
const USER_BYTE = 1
/** By so many the length of a payload may grow with it. */
const LENGTH_BYTES = 4
const NOTHING = new Uint8Array(0)

/** The queries of one node: those that it asks, as streams, and those that it may answer. */
export class NodeQueries {
  readonly #queries: Queries
  readonly #known: Knowledge
  readonly #runtime: Runtime
  readonly #running = new Map<Query, { readonly stream: RunningQuery; readonly since: number }>()
  #isClosed = false

  constructor(queries: Queries, known: Knowledge) {
    this.#queries = queries
    this.#known = known
    this.#runtime = known.runtime
  }

  /** Asks for a user. @throws HearsayError ERR_BAD_OPTION, ERR_TOO_LARGE, ERR_ABORTED */
  ask(name: string, payload: string | Uint8Array, options: QueryOptions): RunningQuery {
    const bytes = ownBytes(payload)
    checkQuery(name, bytes, options)
    return this.askAny(name, bytes, options)
  }

  /** Asks, one of Serf's own queries too. @throws HearsayError ERR_BAD_OPTION, ERR_TOO_LARGE */
  askAny(name: string, payload: Uint8Array, options: QueryOptions): RunningQuery {
    const { node, options: settings } = this.#known
    const live = node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
    const { ack: wantsAcks = true, relay: relayFactor = 0 } = options
    const timeoutMs = options.timeoutMs ?? defaultQueryMs(settings.swim.gossipIntervalMs, settings.serf, live.length)
    const filters = filtersOf(options)
    const query = this.#queries.compose({ name, payload, filters, wantsAcks, relayFactor, timeoutMs })
    this.#assertFits(query, settings.serf.queryLimit, `query "${name}"`)
    const asked = live.filter((member) => isFor(filters, member.name, (wanted) => matchesTags(member.tags, wanted)))
    const names = asked.map((member) => member.name)
    const stream = new RunningQuery(names, name === PING ? 'ack' : 'response', options, () => this.#end(query))
    this.#running.set(query, { stream, since: this.#now() })
    this.#runtime.run(() => this.#queries.ask(query))
    stream.endIfDone()
    return stream
  }

  /** @returns a query that the application may answer */
  onEvent(fact: QueryEvent | QueryAnswerEvent | QueryEndEvent): ReceivedQuery | undefined {
    if (fact.type === 'query') return this.#onQuery(fact)
    const running = this.#running.get(fact.query)
    if (running === undefined) return undefined
    if (fact.type === 'query-end') running.stream.end()
    else {
      const { isAck, from, payload } = fact
      running.stream.push({ type: isAck ? 'ack' : 'response', from, payload, afterMs: this.#now() - running.since })
    }
    return undefined
  }

  close(): void {
    this.#isClosed = true
    for (const { stream } of [...this.#running.values()]) stream.end()
  }

  #onQuery({ query, deadline }: QueryEvent): ReceivedQuery | undefined {
    const { book } = this.#runtime
    // until it is answered the number of a peer that is no member may be handed on: its address is kept
    const address = query.source === undefined ? undefined : book.addressOf(query.source)
    const respond = (payload: Uint8Array): void =>
      this.#respond({ ...query, source: address && book.intern(address.ip, address.port) }, payload)
    if (!isInternal(query.name)) {
      return new ReceivedQuery(query, deadline, { now: () => this.#now(), respond })
    }
    const answer = INTERNAL_ANSWERS[query.name]?.(this.#known, query.payload, this.#roomFor(query))
    if (answer instanceof Promise) void answer.then((late) => (this.#isClosed ? undefined : respond(late)))
    else if (answer !== undefined) respond(answer)
    return undefined
  }

  #respond(query: Query, payload: Uint8Array): void {
    if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
    const response = this.#queries.composeResponse(query, payload)
    this.#assertFits(response, this.#known.options.serf.queryResponseLimit, `the answer to query "${query.name}"`)
    this.#runtime.run(() => this.#queries.respond(query, response))
  }

  /** How many bytes an answer may have. */
  #roomFor(query: Query): number {
    const { env } = this.#runtime
    const empty = env.sizeOf(this.#queries.composeResponse(query, NOTHING)) - USER_BYTE
    return this.#most(this.#known.options.serf.queryResponseLimit) - empty - LENGTH_BYTES
  }

  #now(): number {
    return this.#runtime.env.now()
  }

  #end(query: Query): void {
    this.#running.delete(query)
    this.#runtime.run(() => this.#queries.cancel(query))
  }

  /** Serf counts what the encoding adds. */
  #assertFits(message: Message, limit: number, what: string): void {
    const most = this.#most(limit)
    const size = this.#runtime.env.sizeOf(message) - USER_BYTE
    if (size <= most) return
    const advice = 'send a reference to the data instead'
    throw new HearsayError('ERR_TOO_LARGE', `${what} takes ${size} bytes, the limit is ${most}: ${advice}`)
  }

  /** No packet takes more than it can. */
  #most(limit: number): number {
    return Math.min(limit, this.#runtime.env.packetBudget - PART_OVERHEAD - USER_BYTE)
  }
}
