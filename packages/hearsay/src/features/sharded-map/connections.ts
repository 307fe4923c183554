import { DecodeError } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { appendReply, appendRequest, type Items, type KeyRequest, MAX_ITEMS, readItems } from './items.ts'
import type { Answer, Origin } from './protocol/protocol.ts'
import { MAP_PROTOCOL, MAP_TAGS, type MapEvent, MapLayer, type MapMessage } from './protocol/requests.ts'
import { capacityAfter, join, Rope } from './protocol/rope.ts'
import { INTERRUPTED, RETRY, type Reply, served } from './reply.ts'
import { Timers } from './timers.ts'
import { valueBytesOf } from './wire.ts'

/** The approximate memory of a request or a reply, apart from its payload. */
const ITEM_BYTES = 256
/** A message takes no more items once it has this size. */
const MESSAGE_BYTES = MAX_ITEMS * ITEM_BYTES
/** The longest time for which a confirmation waits for another item. */
const CONFIRM_MS = 1000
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
  /** Returns the reply if it is ready at once, and otherwise passes it to the caller. An announcement has none. */
  serve(request: KeyRequest, caller: Caller): Reply | undefined
}

/** Who waits for the reply to a request. */
export interface Caller {
  /** The name of the member. */
  readonly from: string
  /** Set if the request has come over a connection, so that a backup could answer it too. */
  readonly remote?: RemoteCaller
  reply(reply: Reply): void
}

/** A request that has come over a connection. */
export interface RemoteCaller extends Caller, Origin {
  readonly peer: PeerId
  /** Sends a reply with the next message, or after a while. It is needed only if a backup's answer has been lost. */
  confirm(reply: Reply): void
}

/** A request that waits for a member's reply. */
export interface Attempt {
  /** The member that has been asked. */
  readonly member: string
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
  readonly instance: number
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
  /** `waiting` is for an outbox that has only confirmations, and `blocked` for one that waits for the transport. */
  state: 'idle' | 'waiting' | 'due' | 'blocked' | 'gone' = 'idle'

  constructor(peer: PeerId, name: string, instance: number) {
    this.instance = instance
    this.peer = peer
    this.name = name
  }
}

/** Appends a reply to a connection's outbox. */
type SendReply = (connection: Connection, map: string, id: number, reply: Reply, kind: ReplyKind) => void
/** A `relayed` reply is for a request to another member, and a `confirming` one is in no hurry. */
type ReplyKind = 'direct' | 'relayed' | 'confirming'

class IncomingRequest implements RemoteCaller {
  readonly requestId: number
  readonly #connection: Connection
  readonly #map: string
  readonly #send: SendReply

  constructor(connection: Connection, map: string, requestId: number, send: SendReply) {
    this.requestId = requestId
    this.#connection = connection
    this.#map = map
    this.#send = send
  }

  get from(): string {
    return this.#connection.name
  }

  get peer(): PeerId {
    return this.#connection.peer
  }

  get caller(): number {
    return this.#connection.instance
  }

  get remote(): RemoteCaller {
    return this
  }

  reply(reply: Reply): void {
    this.#send(this.#connection, this.#map, this.requestId, reply, 'direct')
  }

  confirm(reply: Reply): void {
    this.#send(this.#connection, this.#map, this.requestId, reply, 'confirming')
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
  readonly #attempts = new Map<Ticket, Attempt>()
  #due: Connection[] = []
  /** True while a connection may be `waiting`. */
  #areConfirmationsDue = false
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
    context.hook('closing', () => {
      this.#sendConfirmations()
      this.#flush()
    })
  }

  /**
   * Sends a request. Returns 0 if the member is gone, or too much is waiting for it.
   * @param isPrompt - Whether the member can answer by itself, so that a delay shows that it is slow.
   */
  send(map: string, request: KeyRequest, isPrompt: boolean, attempt: Attempt): Ticket {
    const id = ++this.#lastId
    const connection = this.#append(attempt.member, map, id, request)
    if (connection === undefined) return 0
    this.#attempts.set(id, attempt)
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
  cancel(ticket: Ticket): void {
    this.#attempts.delete(ticket)
  }

  /** Answers the callers of writes that their owners have relayed to this node. */
  answer(map: string, answers: readonly Answer[]): void {
    for (const { peer, caller, requestId, response } of answers) {
      const connection = peer === undefined ? undefined : (this.#byPeer.get(peer) ?? this.#open(peer))
      if (peer === undefined) this.#onReply(requestId, served(response), undefined)
      else if (connection?.instance === caller) this.#sendReply(connection, map, requestId, served(response), 'relayed')
    }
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
    this.#flushSoon(connection)
    return connection
  }

  /**
   * Creates the connection to a member, or returns undefined if the member is gone. A departed member's last requests
   * get no reply, because the reply could reach the process that has replaced it.
   */
  #open(peer: PeerId | undefined): Connection | undefined {
    const name = peer !== undefined && this.#mounted.peers.includes(peer) ? this.#mounted.peers.nameOf(peer) : undefined
    if (name === undefined) return undefined
    const connection = new Connection(peer as PeerId, name, this.#mounted.peers.instanceOf(peer as PeerId) ?? 0)
    this.#byName.set(name, connection)
    this.#byPeer.set(connection.peer, connection)
    return connection
  }

  #onMessage(from: PeerId, { map, items }: MapMessage): void {
    const connection = this.#byPeer.get(from) ?? this.#open(from)
    const { requests = [], replies = [] } = (connection && this.#decode(join(items))) ?? {}
    if (connection === undefined) return
    for (const { id, isRelayed } of replies) if (!isRelayed) connection.answeredId = Math.max(connection.answeredId, id)
    connection.silentSince =
      connection.answeredId < connection.promptId ? this.#context.host.now() : Number.POSITIVE_INFINITY
    if (requests.length > 0) this.#serveAll(connection, map, requests)
    for (const { id, reply, isRelayed } of replies) this.#onReply(id, reply, isRelayed ? undefined : connection.name)
  }

  /** @param member - The member that must have been asked, unless the reply is relayed. */
  #onReply(id: Ticket, reply: Reply, member: string | undefined): void {
    const attempt = this.#attempts.get(id)
    if (attempt === undefined || (member ?? attempt.member) !== attempt.member) return
    this.#attempts.delete(id)
    attempt.onReply(reply)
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
        const caller = new IncomingRequest(connection, map, request.id, this.#sendReply)
        if (connection.queuedBytes > MAX_QUEUED_BYTES.answer) this.#context.countDrop('ERR_OVERLOADED')
        else {
          const reply = connection.queuedBytes > MAX_QUEUED_BYTES.serve ? RETRY : server.serve(request, caller)
          if (reply !== undefined) caller.reply(reply)
        }
      }
    })
  }

  readonly #sendReply: SendReply = (connection, map, id, reply, kind) => {
    if (connection.state === 'gone') return
    const payloadBytes = reply.outcomes.length + (reply.found?.value.length ?? 0)
    appendReply(this.#itemsFor(connection, map, payloadBytes), id, reply, kind === 'relayed')
    if (kind === 'confirming') this.#flushLater(connection)
    else this.#flushSoon(connection)
  }

  #onLost(peer: PeerId, isGone: boolean): void {
    const connection = this.#byPeer.get(peer)
    if (connection === undefined) return
    const attempts = [...this.#attempts].filter(([, { member }]) => member === connection.name)
    for (const [id] of attempts) this.#attempts.delete(id)
    connection.promptId = 0
    if (isGone) {
      connection.state = 'gone'
      connection.outbox = []
      this.#byPeer.delete(peer)
      if (this.#byName.get(connection.name) === connection) this.#byName.delete(connection.name)
    }
    for (const [, attempt] of attempts) attempt.onReply(INTERRUPTED)
  }

  /**
   * Returns the message to which the next item of a map is appended. Starts a new one if the map's last is full. A large
   * value starts one too, so that its receiver can keep it without a copy.
   */
  #itemsFor(connection: Connection, map: string, payloadBytes: number): Rope {
    const { outbox } = connection
    let message = lastOf(outbox, map)
    if (message === undefined || message.bytes >= MESSAGE_BYTES || payloadBytes >= MESSAGE_BYTES / 2)
      outbox.push((message = { map, items: new Rope(capacityAfter(connection.lastLength)), bytes: 0 }))
    message.bytes += ITEM_BYTES + payloadBytes
    connection.queuedBytes += ITEM_BYTES + payloadBytes
    return message.items
  }

  #flushSoon(connection: Connection): void {
    if (connection.state !== 'idle' && connection.state !== 'waiting') return
    connection.state = 'due'
    if (this.#due.push(connection) === 1) this.#context.host.afterCallback(this.#flush)
  }

  #flushLater(connection: Connection): void {
    if (connection.queuedBytes >= MESSAGE_BYTES) return this.#flushSoon(connection)
    if (connection.state === 'idle') connection.state = 'waiting'
    if (this.#areConfirmationsDue) return
    this.#areConfirmationsDue = true
    this.timers.set(this.#context.host.now(), CONFIRM_MS, this.#sendConfirmations, undefined)
  }

  readonly #sendConfirmations = (): void => {
    this.#areConfirmationsDue = false
    for (const connection of this.#byPeer.values()) if (connection.state === 'waiting') this.#flushSoon(connection)
  }

  readonly #flush = (): void => {
    if (this.#due.length > 0) this.#context.run(this.#transmitAll)
  }

  readonly #transmitAll = (): void => {
    const due = this.#due
    this.#due = []
    for (const connection of due) this.#transmit(connection)
  }

  #transmit(connection: Connection): void {
    const { peer, outbox } = connection
    if (connection.state === 'gone') return
    while (outbox.length > 0 && connection.burstBytes < BURST_BYTES) {
      const { map, items, bytes } = outbox.shift() as Outgoing
      connection.queuedBytes -= bytes
      connection.burstBytes += bytes
      connection.lastLength = items.ownLength
      this.#mounted.layer.send(peer, { tag: MAP_TAGS.exchange, map, items: items.toPieces() })
    }
    connection.state = outbox.length > 0 ? 'blocked' : 'idle'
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
