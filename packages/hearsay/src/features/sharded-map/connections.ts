import { DecodeError } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { appendReply, appendRequest, type Items, type KeyRequest, MAX_ITEMS, readItems } from './items.ts'
import { MAP_PROTOCOL, MAP_TAGS, type MapEvent, MapLayer, type MapMessage } from './protocol/requests.ts'
import { capacityAfter, join, Rope } from './protocol/rope.ts'
import { INTERRUPTED, RETRY, type Reply } from './reply.ts'
import { Timers } from './timers.ts'
import { valueBytesOf } from './wire.ts'

/** The approximate memory of a request or a reply, apart from its payload. */
const ITEM_BYTES = 256
/** A message takes no more items once it has this size. */
const MESSAGE_BYTES = MAX_ITEMS * ITEM_BYTES
/** After sending this much, a connection waits until the transport has room. */
const BURST_BYTES = 256 * 1024
/**
 * Limits on the bytes queued for one member. Above `send`, this node sends the member no new requests. Above `serve`,
 * it refuses the member's requests. Above `answer`, it does not reply at all.
 */
const MAX_QUEUED_BYTES = { send: 32 * 2 ** 20, serve: 64 * 2 ** 20, answer: 128 * 2 ** 20 } as const

/** Serves the requests of one map. */
export interface Server {
  /** Runs `action`, in which any number of requests can be served. */
  batch(action: () => void): void
  /** Returns the reply if it is ready at once, and otherwise passes it to `later`. An announcement has none. */
  serve(request: KeyRequest, from: string, later: (reply: Reply) => void): Reply | undefined
}

/** A request that waits for a member's reply. */
export interface Attempt {
  /** Gets `INTERRUPTED` if the connection is lost. */
  onReply(reply: Reply): void
}

/** Identifies an {@link Attempt}, so that it can be canceled. */
export type Ticket = number

/** The server of a map that is not open. */
const CLOSED: Server = { batch: (action) => action(), serve: () => RETRY }

/** A message that has not been sent yet. */
interface Outgoing {
  readonly map: string
  readonly items: Rope
  /** The approximate memory of its items. */
  bytes: number
}

/** The requests and replies that are under way to one member. */
class Connection {
  readonly peer: PeerId
  readonly name: string
  readonly attempts = new Map<number, Attempt>()
  outbox: Outgoing[] = []
  /** The sum of the `bytes` in the outbox. */
  queuedBytes = 0
  /** The `bytes` that have been sent since the transport last had room. */
  burstBytes = 0
  /** The encoded size of the last message. */
  lastLength = 0
  /**
   * `promptId` is the id of the last prompt request: one that the member can answer without waiting for other members.
   * `answeredId` is the highest id that the member has answered.
   */
  promptId = 0
  answeredId = 0
  /** Since when the member has sent nothing although it owes an immediate reply (see `promptId`), or Infinity. */
  silentSince = Number.POSITIVE_INFINITY
  isGone = false

  constructor(peer: PeerId, name: string) {
    this.peer = peer
    this.name = name
  }
}

/**
 * Carries the requests of all maps of a node. The requests and replies that one event-loop callback produces for a
 * member are encoded into one message per map.
 */
export class Connections {
  readonly timers: Timers
  readonly #context: PluginContext
  readonly #mounted: MountedProtocol<MapLayer, MapEvent>
  readonly #serverOf: (map: string) => Server | undefined
  readonly #byName = new Map<string, Connection>()
  readonly #byPeer = new Map<PeerId, Connection>()
  #due: Connection[] = []
  #isFlushDue = false
  #lastId = 0

  constructor(context: PluginContext, serverOf: (map: string) => Server | undefined) {
    const mounted = context.mount(MAP_PROTOCOL, (env) => new MapLayer(env))
    this.timers = new Timers(mounted.layer)
    this.#context = context
    this.#mounted = mounted
    this.#serverOf = serverOf
    mounted.on('received', ({ from, message }) => this.#onMessage(from, message))
    mounted.on('unsent', ({ to }) => this.#onLost(to, false))
    mounted.on('connection-lost', ({ peer }) => this.#onLost(peer, false))
    mounted.on('member-gone', ({ member }) => this.#onLost(member.peer, true))
    mounted.on('timeout', ({ key }) => this.timers.onTimeout(key))
    context.hook('closing', this.#flush)
  }

  /**
   * Sends a request. Returns 0 if the member is gone, or too much is waiting for it.
   * @param isPrompt - Whether the member can answer by itself, so that a delay shows that it is slow.
   */
  send(member: string, map: string, request: KeyRequest, isPrompt: boolean, attempt: Attempt): Ticket {
    const id = ++this.#lastId
    const connection = this.#append(member, map, id, request)
    if (connection === undefined) return 0
    connection.attempts.set(id, attempt)
    if (!isPrompt) return id
    connection.promptId = id
    if (connection.silentSince === Number.POSITIVE_INFINITY) connection.silentSince = this.#context.host.now()
    return id
  }

  /** Sends a request that gets no reply. */
  notify(member: string, map: string, request: KeyRequest): void {
    this.#append(member, map, 0, request)
  }

  /** Ignores the reply to a request. The request may still run. */
  cancel(member: string, ticket: Ticket): void {
    this.#byName.get(member)?.attempts.delete(ticket)
  }

  /** Returns for how long a member has failed to answer, in milliseconds. */
  silentMs(member: string): number {
    const since = this.#byName.get(member)?.silentSince ?? Number.POSITIVE_INFINITY
    return since === Number.POSITIVE_INFINITY ? 0 : this.#context.host.now() - since
  }

  #append(member: string, map: string, id: number, request: KeyRequest): Connection | undefined {
    const connection = this.#byName.get(member) ?? this.#open(this.#mounted.peers.peerOf(member))
    if (connection === undefined || connection.queuedBytes > MAX_QUEUED_BYTES.send) return undefined
    appendRequest(this.#itemsFor(connection, map, request.key.length + valueBytesOf(request.batch)), id, request)
    return connection
  }

  /**
   * Creates the connection to a member, or returns undefined if the member is gone. A departed member's last requests
   * get no reply, because the reply could reach the process that has replaced it.
   */
  #open(peer: PeerId | undefined): Connection | undefined {
    const name = peer !== undefined && this.#mounted.peers.includes(peer) ? this.#mounted.peers.nameOf(peer) : undefined
    if (name === undefined) return undefined
    const connection = new Connection(peer as PeerId, name)
    this.#byName.set(name, connection)
    this.#byPeer.set(connection.peer, connection)
    return connection
  }

  #onMessage(from: PeerId, { map, items }: MapMessage): void {
    const connection = this.#byPeer.get(from) ?? this.#open(from)
    const { requests = [], replies = [] } = (connection && this.#decode(join(items))) ?? {}
    if (connection === undefined) return
    for (const { id } of replies) connection.answeredId = Math.max(connection.answeredId, id)
    connection.silentSince =
      connection.answeredId < connection.promptId ? this.#context.host.now() : Number.POSITIVE_INFINITY
    if (requests.length > 0) this.#serveAll(connection, map, requests)
    for (const { id, reply } of replies) {
      const attempt = connection.attempts.get(id)
      connection.attempts.delete(id)
      attempt?.onReply(reply)
    }
  }

  #decode(bytes: Uint8Array): Items | undefined {
    try {
      return readItems(bytes)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#context.countDrop('ERR_OUT_OF_RANGE')
      return undefined
    }
  }

  #serveAll(connection: Connection, map: string, requests: Items['requests']): void {
    const server = this.#serverOf(map) ?? CLOSED
    server.batch(() => {
      for (const request of requests) {
        const { id } = request
        const answer = (reply: Reply): void => this.#answer(connection, map, id, reply)
        if (connection.queuedBytes > MAX_QUEUED_BYTES.answer) this.#context.countDrop('ERR_OVERLOADED')
        else if (connection.queuedBytes > MAX_QUEUED_BYTES.serve) answer(RETRY)
        else {
          const reply = server.serve(request, connection.name, answer)
          if (reply !== undefined) answer(reply)
        }
      }
    })
  }

  #answer(connection: Connection, map: string, id: number, reply: Reply): void {
    const payloadBytes = reply.outcomes.length + (reply.found?.value.length ?? 0)
    if (!connection.isGone) appendReply(this.#itemsFor(connection, map, payloadBytes), id, reply)
  }

  #onLost(peer: PeerId, isGone: boolean): void {
    const connection = this.#byPeer.get(peer)
    if (connection === undefined) return
    const attempts = [...connection.attempts.values()]
    connection.attempts.clear()
    connection.promptId = 0
    if (isGone) {
      connection.isGone = true
      connection.outbox = []
      this.#byPeer.delete(peer)
      if (this.#byName.get(connection.name) === connection) this.#byName.delete(connection.name)
    }
    for (const attempt of attempts) attempt.onReply(INTERRUPTED)
  }

  /**
   * Returns the message to which the next item of a map is appended. Starts a new one if the map's last is full. A large
   * value starts one too, so that its receiver can keep it without a copy.
   */
  #itemsFor(connection: Connection, map: string, payloadBytes: number): Rope {
    const { outbox } = connection
    if (outbox.length === 0) this.#due.push(connection)
    let message = lastOf(outbox, map)
    if (message === undefined || message.bytes >= MESSAGE_BYTES || payloadBytes >= MESSAGE_BYTES / 2)
      outbox.push((message = { map, items: new Rope(capacityAfter(connection.lastLength)), bytes: 0 }))
    message.bytes += ITEM_BYTES + payloadBytes
    connection.queuedBytes += ITEM_BYTES + payloadBytes
    if (!this.#isFlushDue) this.#context.host.afterCallback(this.#flush)
    this.#isFlushDue = true
    return message.items
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false
    if (this.#due.length > 0) this.#context.run(this.#transmitAll)
  }

  readonly #transmitAll = (): void => {
    const due = this.#due
    this.#due = []
    for (const connection of due) this.#transmit(connection)
  }

  #transmit(connection: Connection): void {
    const { peer, outbox } = connection
    while (outbox.length > 0 && connection.burstBytes < BURST_BYTES) {
      const { map, items, bytes } = outbox.shift() as Outgoing
      connection.queuedBytes -= bytes
      connection.burstBytes += bytes
      connection.lastLength = items.ownLength
      this.#mounted.layer.send(peer, { tag: MAP_TAGS.exchange, map, items: items.toPieces() })
    }
    if (outbox.length > 0) void this.#resume(connection)
  }

  async #resume(connection: Connection): Promise<void> {
    await this.#mounted.drained({ to: connection.peer })
    connection.burstBytes = 0
    if (!this.#context.node.isClosed) this.#context.run(() => this.#transmit(connection))
  }
}

function lastOf(outbox: readonly Outgoing[], map: string): Outgoing | undefined {
  for (let i = outbox.length - 1; i >= 0; i--) if (outbox[i]?.map === map) return outbox[i]
  return undefined
}
