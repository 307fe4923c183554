import type { IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import type { QueryOptions } from 'hearsay'
import type { Delivery, KeySelection, OrderName, OverflowPolicy, RemoveOptions } from 'hearsay/unstable/admin'
import type {
  AlertsResponse,
  ChangeLine,
  CoordinatesResponse,
  DebugResponse,
  DataLossResponse,
  ClusterStoresResponse,
  DifferenceResponse,
  DnsResponse,
  DoctorResponse,
  EventResponse,
  EventLine,
  EvidenceResponse,
  InfoResponse,
  JoinResponse,
  BootstrapResponse,
  KeysResponse,
  LeaveResponse,
  LogLevel,
  LogLevelResponse,
  MembersResponse,
  ProbesResponse,
  PublishResponse,
  QuarantineResponse,
  RemoveResponse,
  ReputationResponse,
  RestoreLine,
  RevokeResponse,
  QueryResponseLine,
  ServicesResponse,
  SessionResponse,
  SilencesResponse,
  RotationLine,
  ReloadResponse,
  MapDeleteResponse,
  MapEntriesLine,
  MapImportedLine,
  MapKeysResponse,
  MapSetResponse,
  MapsResponse,
  MapValueResponse,
  RingOwnersResponse,
  RingResponse,
  RingsResponse,
  RttResponse,
  StatsResponse,
  StatusResponse,
  EntryResponse,
  EntryLine,
  StoresResponse,
  TagsResponse,
  TopicLine,
  TopicsResponse,
  TraceResponse,
  ViewResponse,
  ViewsResponse,
  WhyResponse,
  WriteResponse,
} from '../index.ts'
import { jsonLines } from '../json-lines.ts'
import {
  accessFromEnvironment,
  AgentConnection,
  type ClientAccess,
  notAnAgent,
  parseObject,
  type RequestOptions,
  toNativeError,
  type Upload,
} from './agent-connection.ts'
import { ConsulReply } from './consul-reply.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { maxLeaveMs } from './leave-outcome.ts'

/** Parameters of a topic subscription. */
export interface SubscribeQuery {
  readonly topic: string
  readonly order: OrderName
  readonly overflow: OverflowPolicy
}

/** A key in a store. Without `store`, the agent's default store is used. */
export interface StoredKey {
  readonly store?: string
  readonly key: string
}

/** A selection of keys in one store. */
type StoreSelection = Pick<StoredKey, 'store'> & KeySelection

/** A key prefix in a store. */
export interface StorePrefix {
  readonly store?: string
  readonly prefix: string
}

/** Tags to set, and keys of tags to delete. */
export interface TagChanges {
  readonly set: Readonly<Record<string, string>>
  readonly delete: readonly string[]
}

/** Query parameters. An array value repeats the parameter. An undefined value omits it. */
export type Query = Readonly<Record<string, string | readonly string[] | undefined>>

/** The parts of a request to a Consul-compatible route. */
export interface ConsulRequestOptions extends RequestOptions {
  /** The query parameters. For a flag such as `recurse`, pass an empty string. */
  readonly query?: Query
  /** HTTP error statuses that do not cause an exception, such as 404 for a missing key. */
  readonly accept?: readonly number[]
  /**
   * How long the agent is allowed to wait before it responds, in milliseconds. This time is added to the client's
   * timeout.
   */
  readonly waitMs?: number
}

/**
 * A client for the agent's HTTP API.
 *
 * Methods reject with a `CliError`, which carries a message and an exit code. An aborted call rejects with the abort
 * reason instead. The client uses `node:http`, because loading `fetch` takes longer than running most commands.
 */
export class AgentClient {
  readonly address: string
  readonly #timeoutMs: number
  readonly #access: ClientAccess
  readonly #scope: Query

  /**
   * @param address - The agent's `host:port`, or `https://host:port`.
   * @param timeoutMs - The timeout for non-streaming requests that are made without a signal.
   * @param scope - Parameters for every request to the Consul-compatible API, such as `dc`.
   */
  constructor(
    address: string,
    timeoutMs: number = REQUEST_TIMEOUT_MS,
    access: ClientAccess = accessFromEnvironment(),
    scope: Query = {},
  ) {
    this.#scope = scope
    this.address = address
    this.#timeoutMs = timeoutMs
    this.#access = access
  }

  /** Returns this user's token for the agent. See {@link AgentConnection.authenticate}. */
  token(): Promise<string | undefined> {
    const connection = new AgentConnection(this.address, this.#access)
    return this.#withTimeout((signal) =>
      connection.authenticate(signal).catch((error: unknown) => this.#failToConnect(error, signal)),
    ).finally(() => connection.close())
  }

  /**
   * Requests a restricted token from the agent: either a session token or a read-only token. A session token expires
   * when the agent stops.
   */
  async derivedToken(kind: 'session' | 'read-only-token'): Promise<string> {
    return (await this.#request<SessionResponse>('POST', kind)).token
  }

  members(signal?: AbortSignal): Promise<MembersResponse> {
    return this.#request('GET', 'members', undefined, signal)
  }

  services(): Promise<ServicesResponse> {
    return this.#request('GET', 'services')
  }

  info(signal?: AbortSignal): Promise<InfoResponse> {
    return this.#request('GET', 'info', undefined, signal)
  }

  stats(signal?: AbortSignal): Promise<StatsResponse> {
    return this.#request('GET', 'stats', undefined, signal)
  }

  join(addresses: readonly string[], replay: boolean): Promise<JoinResponse> {
    return this.#request('POST', 'join', { addresses, replay })
  }

  bootstrap(): Promise<BootstrapResponse> {
    return this.#request('POST', 'bootstrap', {})
  }

  event(name: string, payload: Uint8Array, coalesce: boolean): Promise<EventResponse> {
    return this.#request('POST', 'event', { name, payloadBase64: base64(payload), coalesce })
  }

  publish(topic: string, payload: Uint8Array, delivery: Delivery): Promise<PublishResponse> {
    return this.#request('POST', 'publish', { topic, payloadBase64: base64(payload), delivery })
  }

  trace(id: string, timeoutMs: number): Promise<TraceResponse> {
    return this.#request('GET', `trace?id=${encodeURIComponent(id)}&timeoutMs=${timeoutMs}`)
  }

  /** @param b - Defaults to the agent itself. */
  rtt(a: string, b?: string): Promise<RttResponse> {
    return this.#request('GET', withQuery('rtt', { a, b }))
  }

  dns(name: string, type: string): Promise<DnsResponse> {
    return this.#request('GET', withQuery('dns', { name, type }))
  }

  /** Returns the quarantined members. If `change` is given, it is applied first. */
  reputation(change?: object): Promise<ReputationResponse> {
    return this.#request(change === undefined ? 'GET' : 'POST', 'quarantine', change)
  }

  topics(name?: string): Promise<TopicsResponse> {
    return this.#request('GET', withQuery('topics', { name }))
  }

  clusterStores(name?: string): Promise<ClusterStoresResponse> {
    return this.#request('GET', withQuery('cluster-stores', { name }))
  }

  rings(): Promise<RingsResponse> {
    return this.#request('GET', 'rings')
  }

  ring(name: string): Promise<RingResponse> {
    return this.#request('GET', withQuery('ring', { name }))
  }

  ringOwners(name: string, key: string, count?: string): Promise<RingOwnersResponse> {
    return this.#request('GET', withQuery('ring/owners', { name, key, count }))
  }

  maps(): Promise<MapsResponse> {
    return this.#request('GET', 'maps')
  }

  mapKeys(query: Query): Promise<MapKeysResponse> {
    return this.#request('GET', withQuery('map/keys', query))
  }

  mapEntries(name: string, prefix: string): AsyncGenerator<MapEntriesLine> {
    return this.#stream(withQuery('map/entries', { name, prefix }))
  }

  importedMapEntries(name: string, signal: AbortSignal): AsyncGenerator<MapImportedLine> {
    return this.#stream(withQuery('map/imported', { name }), { signal })
  }

  setMapKey(target: object, value: Uint8Array): Promise<MapSetResponse> {
    return this.#request('PUT', 'map', { ...target, payloadBase64: base64(value) })
  }

  getMapKey(name: string, key: string): Promise<MapValueResponse> {
    return this.#request('GET', withQuery('map', { name, key }))
  }

  deleteMapKey(name: string, key: string): Promise<MapDeleteResponse> {
    return this.#request('DELETE', withQuery('map', { name, key }))
  }

  coordinates(): Promise<CoordinatesResponse> {
    return this.#request('GET', 'coordinates')
  }

  status(): Promise<StatusResponse> {
    return this.#request('GET', 'status')
  }

  /** Returns the silences replicated from the Alertmanagers in the cluster. */
  silences(): Promise<SilencesResponse> {
    return this.#request('GET', 'alertmanager/silences')
  }

  /** Returns the Alertmanagers' notification log. */
  alerts(): Promise<AlertsResponse> {
    return this.#request('GET', 'alertmanager/alerts')
  }

  /** @param reveal - Whether to return the keys themselves instead of their fingerprints. */
  keys(reveal: boolean, wan = false): Promise<KeysResponse> {
    return this.#request('GET', withQuery('keys', { reveal: String(reveal), ...poolQuery(wan) }))
  }

  changeKeys(action: 'install' | 'use' | 'remove', body: object, wan = false): Promise<KeysResponse> {
    return this.#request('POST', withQuery(`keys/${action}`, poolQuery(wan)), body)
  }

  /** Rotates the cluster key, and yields each step. */
  rotateKeys(body: object, wan = false): AsyncGenerator<RotationLine> {
    return this.#stream(withQuery('keys/rotate', poolQuery(wan)), { method: 'POST', body })
  }

  evidence(): Promise<EvidenceResponse> {
    return this.#request('GET', 'evidence')
  }

  revoke(revocation: string): Promise<RevokeResponse> {
    return this.#request('POST', 'revoke', { revocation })
  }

  /** Explains a member's status. @param all - Whether to ask every member for its view. */
  why(node: string, all: boolean): Promise<WhyResponse> {
    return this.#request('GET', withQuery('why', { node, all: String(all) }))
  }

  /** Compares the membership views of all members. */
  views(): Promise<ViewsResponse> {
    return this.#request('GET', 'views')
  }

  /** Returns one member's membership view. */
  view(of: string): Promise<ViewResponse> {
    return this.#request('GET', withQuery('view', { of }))
  }

  doctor(): Promise<DoctorResponse> {
    return this.#request('GET', 'doctor')
  }

  probes(): Promise<ProbesResponse> {
    return this.#request('GET', 'probes')
  }

  debug(): Promise<DebugResponse> {
    return this.#request('GET', 'debug')
  }

  stores(signal?: AbortSignal): Promise<StoresResponse> {
    return this.#request('GET', 'stores', undefined, signal)
  }

  getKey(key: StoredKey): Promise<EntryResponse> {
    return this.#request('GET', withQuery('store', { ...key }))
  }

  setKey(key: StoredKey, value: Uint8Array, ttlMs: number | undefined, replicas?: number): Promise<WriteResponse> {
    return this.#request('PUT', 'store', { ...key, payloadBase64: base64(value), ttlMs, replicas })
  }

  deleteKey(key: StoredKey, replicas?: number): Promise<WriteResponse> {
    return this.#request('DELETE', withQuery('store', { ...key, replicas: replicas?.toString() }))
  }

  /** Compares the agent's replica of a store with another member's. */
  compareStore(
    query: { readonly store?: string; readonly with: string },
    signal?: AbortSignal,
  ): Promise<DifferenceResponse> {
    return this.#request('POST', 'store/compare', query, signal)
  }

  /** Yields the entries under a prefix. */
  storeEntries(query: StorePrefix): AsyncGenerator<EntryLine> {
    return this.#stream(withQuery('store/entries', { ...query }))
  }

  /** Yields changes to the keys with a given prefix, until the signal aborts or the agent stops. */
  watchStore(query: StorePrefix & { readonly since?: string }, signal?: AbortSignal): AsyncGenerator<ChangeLine> {
    return this.#stream(withQuery('store/watch', { ...query }), { signal })
  }

  /** Yields the chunks of a backup. */
  async *backUp(noun: 'store' | 'map', query: Query, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const response = await this.#send('GET', withQuery(`${noun}/backup`, query), undefined, signal)
    try {
      yield* response as AsyncIterable<Uint8Array>
    } catch (cause) {
      if (signal.aborted) throw signal.reason
      const advice = noun === 'store' ? 'check "hearsay status" for a corrupt record' : 'run "hearsay doctor"'
      throw new CliError(EXIT.failed, `the agent on ${this.address} did not finish the backup: ${advice}`, { cause })
    }
  }

  /** Uploads a backup to restore. Yields progress updates, and then the result. */
  restore(noun: 'store' | 'map', query: Query, backup: Upload, signal: AbortSignal): AsyncGenerator<RestoreLine> {
    return this.#stream(withQuery(`${noun}/restore`, query), { method: 'POST', body: backup, signal })
  }

  /** Yields the quarantined entries that are selected. */
  quarantinedEntries({ keys, ...query }: StoreSelection): AsyncGenerator<EntryLine> {
    return this.#stream(withQuery('store/quarantine', { ...query, key: keys }))
  }

  acceptDataLoss(query: { readonly store?: string }): Promise<DataLossResponse> {
    return this.#request('POST', 'store/accept-data-loss', query)
  }

  releaseQuarantined(action: 'restore' | 'discard', query: StoreSelection): Promise<QuarantineResponse> {
    return this.#request('POST', `store/quarantine/${action}`, query)
  }

  /** Sets the log level if `level` is given. Returns the current level. */
  logLevel(level?: LogLevel): Promise<LogLevelResponse> {
    return level === undefined ? this.#request('GET', 'log-level') : this.#request('PUT', 'log-level', { level })
  }

  reloadConfig(): Promise<ReloadResponse> {
    return this.#request('POST', 'config/reload', {})
  }

  tags(): Promise<TagsResponse> {
    return this.#request('GET', 'tags')
  }

  changeTags(changes: TagChanges): Promise<TagsResponse> {
    return this.#request('PATCH', 'tags', changes)
  }

  remove(name: string, options: RemoveOptions & { readonly wan?: boolean | undefined }): Promise<RemoveResponse> {
    return this.#request('POST', 'remove', { name, ...options })
  }

  async leave(): Promise<LeaveResponse> {
    const timeoutMs = Math.max(this.#timeoutMs, maxLeaveMs((await this.info()).leaveTimeoutMs))
    return this.#withTimeout((signal) => this.#exchange('POST', 'leave', {}, signal), timeoutMs)
  }

  /** Yields node events until the signal aborts or the agent stops. */
  events(types: readonly string[], signal?: AbortSignal): AsyncGenerator<EventLine> {
    return this.#stream(withQuery('events', types.length === 0 ? {} : { types: types.join(',') }), { signal })
  }

  /** Yields a topic's messages until the signal aborts or the agent stops. */
  subscribe(query: SubscribeQuery, signal?: AbortSignal): AsyncGenerator<TopicLine> {
    return this.#stream(withQuery('subscribe', { ...query }), { signal })
  }

  /** Yields the responses to a query as they arrive, followed by a summary. */
  query(name: string, payload: Uint8Array, options: Omit<QueryOptions, 'signal'>): AsyncGenerator<QueryResponseLine> {
    return this.#stream('query', { method: 'POST', body: { name, payloadBase64: base64(payload), ...options } })
  }

  /**
   * Calls a Consul-compatible route. The timeout applies even if the caller passes an abort signal.
   * @param path - The whole path, percent-encoded, such as `/v1/catalog/services`.
   */
  consul(path: string, options: ConsulRequestOptions = {}): Promise<ConsulReply> {
    const { method = 'GET', query = {}, body, accept = [], waitMs = 0, signal } = options
    const exchange = async (deadline: AbortSignal): Promise<ConsulReply> => {
      const response = await this.#connect(method, withQuery(withQuery(path, query), this.#scope), body, deadline)
      const bytes = await buffer(response).catch((error: unknown) => {
        throw deadline.aborted ? deadline.reason : this.#connectionLost(error)
      })
      const reply = new ConsulReply(response, bytes, this.address)
      if (reply.isOk || accept.includes(reply.status)) return reply
      throw toNativeError(bytes.toString()) ?? reply.toError()
    }
    return this.#withTimeout(async (timeout) => {
      signal?.throwIfAborted()
      const either = new AbortController()
      const abort = ({ target }: Event): void => either.abort((target as AbortSignal).reason)
      for (const source of [signal, timeout]) source?.addEventListener('abort', abort)
      return exchange(either.signal).finally(() => {
        for (const source of [signal, timeout]) source?.removeEventListener('abort', abort)
      })
    }, this.#timeoutMs + waitMs)
  }

  async *#stream<T>(path: string, { method = 'GET', body, signal }: RequestOptions = {}): AsyncGenerator<T> {
    const response = await this.#send(method, path, body, signal)
    try {
      for await (const line of jsonLines(response)) yield line as T
    } catch (error) {
      throw signal?.aborted === true ? signal.reason : this.#connectionLost(error)
    }
  }

  /** Requests one JSON object. A caller that passes a signal is responsible for the timeout. */
  #request<T>(method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<T> {
    if (signal !== undefined) return this.#exchange<T>(method, path, body, signal)
    return this.#withTimeout((timeout) => this.#exchange<T>(method, path, body, timeout))
  }

  async #withTimeout<T>(work: (signal: AbortSignal) => Promise<T>, timeoutMs = this.#timeoutMs): Promise<T> {
    const timeout = AbortSignal.timeout(timeoutMs)
    try {
      return await work(timeout)
    } catch (error) {
      if (!timeout.aborted || error instanceof CliError) throw error
      const seconds = timeoutMs / 1000
      throw new CliError(EXIT.timeout, `the agent on ${this.address} did not respond within ${seconds} s`)
    }
  }

  async #exchange<T>(method: string, path: string, body: unknown, signal: AbortSignal): Promise<T> {
    const response = await this.#send(method, path, body, signal)
    const text = await readText(response).catch((error: unknown) => {
      throw signal.aborted ? signal.reason : this.#connectionLost(error)
    })
    const value = parseObject(text)
    if (typeof value?.['schema'] !== 'number') throw notAnAgent(this.address)
    return value as T
  }

  /** Sends a request. If the status indicates success, resolves with the response as soon as the headers arrive. */
  async #send(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<IncomingMessage> {
    const response = await this.#connect(method, path, body, signal)
    const { statusCode = 0 } = response
    if (statusCode >= 200 && statusCode <= 299) return response
    throw toNativeError(await readText(response).catch(() => '')) ?? notAnAgent(this.address)
  }

  #connect(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<IncomingMessage> {
    return new AgentConnection(this.address, this.#access)
      .send(path, { method, body, signal })
      .catch((error: unknown) => this.#failToConnect(error, signal))
  }

  #failToConnect(cause: unknown, signal: AbortSignal | undefined): never {
    if (signal?.aborted === true) throw signal.reason
    if (cause instanceof CliError) throw cause
    const advice = 'start one with "hearsay agent", or set its address with --http or HEARSAY_HTTP_ADDR'
    throw new CliError(EXIT.unreachable, `cannot reach an agent on ${this.address}: ${advice}`, { cause })
  }

  #connectionLost(cause: unknown): CliError {
    return new CliError(EXIT.unreachable, `lost the connection to the agent on ${this.address}`, { cause })
  }
}

/** The request timeout. It is generous because a join takes as long as its slowest seed. */
const REQUEST_TIMEOUT_MS = 60_000

function poolQuery(wan: boolean): Query {
  return wan ? { wan: 'true' } : {}
}

function withQuery(path: string, query: Query): string {
  const defined = Object.entries(query).flatMap(([name, values = []]) =>
    [values].flat().map((value): [string, string] => [name, value]),
  )
  return defined.length === 0
    ? path
    : `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams(defined).toString()}`
}

async function readText(response: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) text += chunk as string
  return text
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
