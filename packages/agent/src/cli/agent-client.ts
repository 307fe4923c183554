import type {
  AlertsAnswer,
  ChangeLine,
  CoordinatesAnswer,
  DebugAnswer,
  DifferenceAnswer,
  DoctorAnswer,
  ErrorAnswer,
  EventAnswer,
  EventLine,
  InfoAnswer,
  JoinAnswer,
  KeysAnswer,
  LeaveAnswer,
  LogLevel,
  LogLevelAnswer,
  MembersAnswer,
  ProbesAnswer,
  PublishAnswer,
  RemoveAnswer,
  QueryAnswerLine,
  SilencesAnswer,
  RotationLine,
  ReloadAnswer,
  RttAnswer,
  StatsAnswer,
  StatusAnswer,
  StoredEntryLine,
  StoredLine,
  StoresAnswer,
  TagsAnswer,
  TopicLine,
  TraceAnswer,
  ViewAnswer,
  ViewsAnswer,
  WhyAnswer,
  WrittenAnswer,
} from '../index.ts'
import { visible } from '../../../hearsay/src/base/visible-text.ts'
import type { QueryOptions } from '../../../hearsay/src/node/queries/query-api.ts'
import type { RemoveOptions } from '../../../hearsay/src/node/remove-member.ts'
import type { Delivery, OrderName, SlowPolicy } from '../../../hearsay/src/node/topic-api.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { jsonLines } from './json-lines.ts'

/** How to read a topic. */
export interface SubscribeQuery {
  readonly topic: string
  readonly order: OrderName
  readonly slow: SlowPolicy
}

/** A key, and in which store; none for the usual one. */
export interface StoredKey {
  readonly store?: string
  readonly key: string
}

/** Keys that begin with a text. */
export interface StorePrefix {
  readonly store?: string
  readonly prefix: string
}

/** Tags to set, and keys of those to delete. */
export interface TagChanges {
  readonly set: Readonly<Record<string, string>>
  readonly delete: readonly string[]
}

type Query = Readonly<Record<string, string | undefined>>

/**
 * Asks an agent over HTTP. Every method throws a CliError that says what went wrong and how to end, or, once its signal
 * has come, whatever that makes of the request.
 */
export class AgentClient {
  readonly address: string
  readonly #limitMs: number

  /**
   * @param address "host:port"
   * @param limitMs how long an answer may take that is not a stream of events, where no signal sets a limit
   */
  constructor(address: string, limitMs: number = ANSWER_LIMIT_MS) {
    this.address = address
    this.#limitMs = limitMs
  }

  members(signal?: AbortSignal): Promise<MembersAnswer> {
    return this.#ask('GET', 'members', undefined, signal)
  }

  info(signal?: AbortSignal): Promise<InfoAnswer> {
    return this.#ask('GET', 'info', undefined, signal)
  }

  stats(signal?: AbortSignal): Promise<StatsAnswer> {
    return this.#ask('GET', 'stats', undefined, signal)
  }

  join(addresses: readonly string[], replay: boolean): Promise<JoinAnswer> {
    return this.#ask('POST', 'join', { addresses, replay })
  }

  event(name: string, payload: Uint8Array, coalesce: boolean): Promise<EventAnswer> {
    return this.#ask('POST', 'event', { name, payloadBase64: base64(payload), coalesce })
  }

  publish(topic: string, payload: Uint8Array, delivery: Delivery): Promise<PublishAnswer> {
    return this.#ask('POST', 'publish', { topic, payloadBase64: base64(payload), delivery })
  }

  trace(id: string, timeoutMs: number): Promise<TraceAnswer> {
    return this.#ask('GET', `trace?id=${encodeURIComponent(id)}&timeoutMs=${timeoutMs}`)
  }

  /** @param b the agent itself, if left out */
  rtt(a: string, b?: string): Promise<RttAnswer> {
    return this.#ask('GET', withQuery('rtt', { a, b }))
  }

  coordinates(): Promise<CoordinatesAnswer> {
    return this.#ask('GET', 'coordinates')
  }

  status(): Promise<StatusAnswer> {
    return this.#ask('GET', 'status')
  }

  /** The silences of the Alertmanagers with whom the agent is in a cluster. */
  silences(): Promise<SilencesAnswer> {
    return this.#ask('GET', 'alertmanager/silences')
  }

  /** What they have notified. */
  alerts(): Promise<AlertsAnswer> {
    return this.#ask('GET', 'alertmanager/alerts')
  }

  /** @param reveal whether keys are named by themselves */
  keys(reveal: boolean): Promise<KeysAnswer> {
    return this.#ask('GET', `keys?reveal=${reveal}`)
  }

  changeKeys(deed: 'install' | 'use' | 'remove', key: string): Promise<KeysAnswer> {
    return this.#ask('POST', `keys/${deed}`, { key })
  }

  /** A new key for the cluster, step by step. */
  rotateKeys(): AsyncGenerator<RotationLine> {
    return this.#lines('keys/rotate', jsonRequest('POST', {}))
  }

  /** Why a member stands as it does. @param all whether every member is asked */
  why(node: string, all: boolean): Promise<WhyAnswer> {
    return this.#ask('GET', withQuery('why', { node, all: String(all) }))
  }

  /** In what the views of all members differ. */
  views(): Promise<ViewsAnswer> {
    return this.#ask('GET', 'views')
  }

  /** What one member believes of the others. */
  view(of: string): Promise<ViewAnswer> {
    return this.#ask('GET', withQuery('view', { of }))
  }

  doctor(): Promise<DoctorAnswer> {
    return this.#ask('GET', 'doctor')
  }

  probes(): Promise<ProbesAnswer> {
    return this.#ask('GET', 'probes')
  }

  debug(): Promise<DebugAnswer> {
    return this.#ask('GET', 'debug')
  }

  stores(signal?: AbortSignal): Promise<StoresAnswer> {
    return this.#ask('GET', 'stores', undefined, signal)
  }

  getKey(key: StoredKey): Promise<StoredEntryLine> {
    return this.#ask('GET', withQuery('store', { ...key }))
  }

  setKey(key: StoredKey, value: Uint8Array, ttlMs: number | undefined): Promise<WrittenAnswer> {
    return this.#ask('PUT', 'store', { ...key, payloadBase64: base64(value), ttlMs })
  }

  deleteKey(key: StoredKey): Promise<WrittenAnswer> {
    return this.#ask('DELETE', withQuery('store', { ...key }))
  }

  /** Compares the agent's copy of a store with that of another member. */
  compareStore(
    query: { readonly store?: string; readonly with: string },
    signal?: AbortSignal,
  ): Promise<DifferenceAnswer> {
    return this.#ask('POST', 'store/compare', query, signal)
  }

  /** All keys with a prefix. */
  storeEntries(query: StorePrefix): AsyncGenerator<StoredLine> {
    return this.#lines(withQuery('store/entries', { ...query }), {})
  }

  /** Changes of keys with a prefix, until the signal or the agent's end. */
  watchStore(query: StorePrefix & { readonly since?: string }, signal?: AbortSignal): AsyncGenerator<ChangeLine> {
    return this.#lines(withQuery('store/watch', { ...query }), {}, signal)
  }

  /** @param level to be set; without it the present one is told */
  logLevel(level?: LogLevel): Promise<LogLevelAnswer> {
    return level === undefined ? this.#ask('GET', 'log-level') : this.#ask('PUT', 'log-level', { level })
  }

  reloadConfig(): Promise<ReloadAnswer> {
    return this.#ask('POST', 'config/reload', {})
  }

  tags(): Promise<TagsAnswer> {
    return this.#ask('GET', 'tags')
  }

  changeTags(changes: TagChanges): Promise<TagsAnswer> {
    return this.#ask('PATCH', 'tags', changes)
  }

  remove(name: string, options: RemoveOptions): Promise<RemoveAnswer> {
    return this.#ask('POST', 'remove', { name, ...options })
  }

  leave(): Promise<LeaveAnswer> {
    return this.#ask('POST', 'leave', {})
  }

  /** What happens from now on, until the signal or the agent's end. */
  events(types: readonly string[], signal?: AbortSignal): AsyncGenerator<EventLine> {
    return this.#lines(withQuery('events', types.length === 0 ? {} : { types: types.join(',') }), {}, signal)
  }

  /** Messages of a topic from now on, until the signal or the agent's end. */
  subscribe(query: SubscribeQuery, signal?: AbortSignal): AsyncGenerator<TopicLine> {
    return this.#lines(withQuery('subscribe', { ...query }), {}, signal)
  }

  /** Answers to a question as they come, and in the end who has answered. */
  query(name: string, payload: Uint8Array, options: Omit<QueryOptions, 'signal'>): AsyncGenerator<QueryAnswerLine> {
    return this.#lines('query', jsonRequest('POST', { name, payloadBase64: base64(payload), ...options }))
  }

  async *#lines<T>(path: string, request: RequestInit, signal?: AbortSignal): AsyncGenerator<T> {
    const answer = await this.#fetch(path, { ...request, ...(signal === undefined ? {} : { signal }) })
    if (!answer.ok) throw await this.#refusal(answer)
    try {
      for await (const line of jsonLines(answer.body ?? [])) yield line as T
    } catch (error) {
      throw signal?.aborted === true ? error : this.#gone(error)
    }
  }

  /** A caller that gives a signal sets the limit itself. */
  async #ask<T>(method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<T> {
    if (signal !== undefined) return this.#exchange<T>(method, path, body, signal)
    const limit = AbortSignal.timeout(this.#limitMs)
    try {
      return await this.#exchange<T>(method, path, body, limit)
    } catch (error) {
      if (!limit.aborted || error instanceof CliError) throw error
      const seconds = this.#limitMs / 1000
      throw new CliError(EXIT.timeout, `the agent on ${this.address} has not answered within ${seconds} s`)
    }
  }

  async #exchange<T>(method: string, path: string, body: unknown, signal: AbortSignal): Promise<T> {
    const answer = await this.#fetch(path, { signal, ...(body === undefined ? { method } : jsonRequest(method, body)) })
    if (!answer.ok) throw await this.#refusal(answer)
    const text = await answer.text().catch((error: unknown) => {
      throw signal.aborted ? error : this.#gone(error)
    })
    const value = parseObject(text)
    if (typeof value?.['schema'] !== 'number') throw this.#stranger()
    return value as T
  }

  async #fetch(path: string, init: RequestInit): Promise<Response> {
    try {
      return await fetch(`http://${this.address}/v1/hearsay/${path}`, init)
    } catch (error) {
      if (init.signal?.aborted === true) throw error
      const why = `no agent answers on ${this.address}`
      const advice = 'start one with "hearsay agent", or say where it is with --http or HEARSAY_HTTP_ADDR'
      throw new CliError(EXIT.unreachable, `${why}: ${advice}`, { cause: error })
    }
  }

  async #refusal(answer: Response): Promise<CliError> {
    const body = parseObject(await answer.text().catch(() => '')) as Partial<ErrorAnswer> | undefined
    const { code, message }: Partial<ErrorAnswer['error']> = body?.error ?? {}
    if (typeof code !== 'string' || typeof message !== 'string') return this.#stranger()
    return new CliError(EXITS[code] ?? EXIT.failed, visible(message))
  }

  #stranger(): CliError {
    return new CliError(EXIT.unreachable, `what answers on ${this.address} is not a hearsay agent`)
  }

  #gone(cause: unknown): CliError {
    return new CliError(EXIT.unreachable, `the agent on ${this.address} is gone`, { cause })
  }
}

/** More than anything takes that an agent is asked for: a leave at most 15 s, a join as long as a slow seed. */
const ANSWER_LIMIT_MS = 60_000

function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined)
  return `${path}?${new URLSearchParams(given).toString()}`
}

function jsonRequest(method: string, body: unknown): RequestInit {
  return { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}

/** The JSON object that a text is, if it is one. */
function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : undefined
  } catch {
    return undefined
  }
}

const EXITS: Readonly<Record<string, number>> = {
  ERR_BAD_REQUEST: EXIT.usage,
  ERR_BAD_ADDRESS: EXIT.usage,
  ERR_BAD_CONFIG: EXIT.usage,
  ERR_BAD_OPTION: EXIT.usage,
  ERR_BAD_KEY: EXIT.usage,
  ERR_KEY_IN_USE: EXIT.refused,
  ERR_NO_SUCH_KEY: EXIT.notFound,
  ERR_NO_SUCH_MEMBER: EXIT.notFound,
  ERR_MEMBER_ALIVE: EXIT.refused,
  ERR_NO_COORDINATE: EXIT.notFound,
  ERR_READ_ONLY_PARTITION: EXIT.refused,
  ERR_UNAVAILABLE: EXIT.partial,
  ERR_FOREIGN_HOST: EXIT.refused,
  ERR_FOREIGN_ORIGIN: EXIT.refused,
}
