import type { PeerId, TimerId } from '../../core/env.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import {
  type KeyRequest,
  MAP_PROTOCOL,
  MAP_TAGS,
  type MapEvent,
  MapLayer,
  type MapMessage,
  MAX_ITEMS,
  type Reply,
} from './protocol/requests.ts'
import { lengthOf, type Pieces } from './protocol/rope.ts'
import { INTERRUPTED, RETRY } from './wire.ts'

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

/** Serves a request. Returns the reply if it is ready at once, and otherwise passes it to `later`. */
export type Serve = (request: KeyRequest, from: string, later: (reply: Reply) => void) => Reply | undefined

/** A request that waits for a member's reply. */
export interface Attempt {
  /** Gets `INTERRUPTED` if the connection is lost. */
  onReply(reply: Reply): void
}

/** Identifies an {@link Attempt}, so that it can be canceled. */
export type Ticket = number

/** A timer has no `action` once it has fired or has been cleared. */
export interface Timer {
  action: (() => void) | undefined
  readonly group: TimerGroup
}

/** The timers that are due in the same millisecond, and so share one timer of the node. */
interface TimerGroup {
  readonly key: number
  readonly id: TimerId
  readonly dueAt: number
  readonly timers: Timer[]
  waiting: number
}

interface Outgoing extends MapMessage {
  readonly requests: MapMessage['requests'][number][]
  readonly replies: MapMessage['replies'][number][]
  bytes: number
}

/** The requests and replies that are under way to one member. */
class Connection {
  readonly peer: PeerId
  readonly name: string
  readonly attempts = new Map<number, Attempt>()
  outbox: Outgoing[] = []
  queuedBytes = 0
  burstBytes = 0
  /**
   * `promptId` is the id of the last prompt request: one that the member can answer without waiting for other members.
   * `answeredId` is the highest id that the member has answered.
   */
  promptId = 0
  answeredId = 0
  /** Since when the member has sent nothing although it owes an immediate reply (see `promptId`), or Infinity. */
  silentSince = Number.POSITIVE_INFINITY

  constructor(peer: PeerId, name: string) {
    this.peer = peer
    this.name = name
  }
}

/**
 * Carries the requests of all maps of a node. The requests and replies that one event-loop callback produces for a
 * member are sent together.
 */
export class Connections {
  readonly #context: PluginContext
  readonly #mounted: MountedProtocol<MapLayer, MapEvent>
  readonly #serve: Serve
  readonly #byName = new Map<string, Connection>()
  readonly #byPeer = new Map<PeerId, Connection>()
  readonly #timers = new Map<number, TimerGroup>()
  #due: Connection[] = []
  #isFlushDue = false
  #lastId = 0
  #lastTimer = 0

  constructor(context: PluginContext, serve: Serve) {
    const mounted = context.mount(MAP_PROTOCOL, (env) => new MapLayer(env))
    this.#context = context
    this.#mounted = mounted
    this.#serve = serve
    mounted.on('received', ({ from, message }) => this.#onMessage(from, message))
    mounted.on('unsent', ({ to }) => this.#onLost(to, false))
    mounted.on('connection-lost', ({ peer }) => this.#onLost(peer, false))
    mounted.on('member-gone', ({ member }) => this.#onLost(member.peer, true))
    mounted.on('timeout', ({ key }) => {
      const group = this.#timers.get(key)
      this.#timers.delete(key)
      for (const timer of group?.timers ?? []) {
        const { action } = timer
        timer.action = undefined
        action?.()
      }
    })
    context.hook('closing', this.#flush)
  }

  /**
   * Sends a request. Returns 0 if the member is gone, or too much is waiting for it.
   * @param isPrompt - Whether the member can answer by itself, so that a delay shows that it is slow.
   */
  send(
    member: string,
    { map, key, trace, needsMerge, batch }: Omit<KeyRequest, 'id'>,
    isPrompt: boolean,
    attempt: Attempt,
  ): Ticket {
    const connection = this.#byName.get(member) ?? this.#open(this.#mounted.peers.peerOf(member))
    if (connection === undefined || connection.queuedBytes > MAX_QUEUED_BYTES.send) return 0
    const id = ++this.#lastId
    connection.attempts.set(id, attempt)
    this.#messageFor(connection, key.length + lengthOf(batch)).requests.push({ id, map, key, trace, needsMerge, batch })
    if (isPrompt) {
      connection.promptId = id
      connection.silentSince = Math.min(connection.silentSince, this.#context.host.now())
    }
    return id
  }

  /** Sends a request that gets no reply. */
  notify(member: string, map: string, key: string, batch: Pieces): void {
    const connection = this.#byName.get(member) ?? this.#open(this.#mounted.peers.peerOf(member))
    if (connection === undefined || connection.queuedBytes > MAX_QUEUED_BYTES.send) return
    const request = { id: 0, map, key, trace: '', needsMerge: false, batch }
    this.#messageFor(connection, key.length + lengthOf(batch)).requests.push(request)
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

  /**
   * Like `host.schedule()`, but cheaper. After a pause of the process, the timer fires only once the messages that
   * arrived during the pause have been read.
   */
  setTimer(delayMs: number, action: () => void, now: number = this.#context.host.now()): Timer {
    const wholeMs = Math.max(0, Math.ceil(delayMs))
    const dueAt = now + wholeMs
    let group = this.#timers.get(this.#lastTimer)
    if (group === undefined || Math.abs(group.dueAt - dueAt) >= 1) {
      const key = (this.#lastTimer = (this.#lastTimer % 0x3fff_ffff) + 1)
      group = { key, id: this.#mounted.layer.setTimer(wholeMs, key), dueAt, timers: [], waiting: 0 }
      this.#timers.set(key, group)
    }
    const timer = { action, group }
    group.timers.push(timer)
    group.waiting++
    return timer
  }

  clearTimer(timer: Timer | undefined): void {
    if (timer?.action === undefined) return
    const { group } = timer
    timer.action = undefined
    if (--group.waiting === 0 && this.#timers.delete(group.key)) this.#mounted.layer.clearTimer(group.id)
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

  #onMessage(from: PeerId, { requests, replies }: MapMessage): void {
    const connection = this.#byPeer.get(from) ?? this.#open(from)
    if (connection === undefined) return
    for (const { id } of replies) connection.answeredId = Math.max(connection.answeredId, id)
    connection.silentSince =
      connection.answeredId < connection.promptId ? this.#context.host.now() : Number.POSITIVE_INFINITY
    this.#isFlushDue = true
    try {
      for (const request of requests) this.#onRequest(connection, request)
      for (const reply of replies) {
        const attempt = connection.attempts.get(reply.id)
        connection.attempts.delete(reply.id)
        attempt?.onReply(reply)
      }
    } finally {
      this.#flush()
    }
  }

  #onRequest(connection: Connection, request: KeyRequest): void {
    if (connection.queuedBytes > MAX_QUEUED_BYTES.answer) return this.#context.countDrop('ERR_OVERLOADED')
    const answer = ({ status, body }: Reply): void => {
      if (this.#byPeer.get(connection.peer) === connection)
        this.#messageFor(connection, lengthOf(body)).replies.push({ id: request.id, status, body })
    }
    const reply =
      connection.queuedBytes > MAX_QUEUED_BYTES.serve ? RETRY : this.#serve(request, connection.name, answer)
    if (reply !== undefined) answer(reply)
  }

  #onLost(peer: PeerId, isGone: boolean): void {
    const connection = this.#byPeer.get(peer)
    if (connection === undefined) return
    const attempts = [...connection.attempts.values()]
    connection.attempts.clear()
    connection.promptId = 0
    if (isGone) {
      connection.outbox = []
      this.#byPeer.delete(peer)
      if (this.#byName.get(connection.name) === connection) this.#byName.delete(connection.name)
    }
    for (const attempt of attempts) attempt.onReply(INTERRUPTED)
  }

  /**
   * Returns the outgoing message to which the next request or reply is added. Starts a new message if the last is full.
   * A large value starts one too, so that its receiver can keep it without a copy.
   */
  #messageFor(connection: Connection, payloadBytes: number): Outgoing {
    const { outbox } = connection
    let message = outbox[outbox.length - 1]
    if (message === undefined) this.#due.push(connection)
    if (message === undefined || message.bytes >= MESSAGE_BYTES || payloadBytes >= MESSAGE_BYTES / 2)
      outbox.push((message = { tag: MAP_TAGS.exchange, requests: [], replies: [], bytes: 0 }))
    message.bytes += ITEM_BYTES + payloadBytes
    connection.queuedBytes += ITEM_BYTES + payloadBytes
    if (!this.#isFlushDue) this.#context.host.afterCallback(this.#flush)
    this.#isFlushDue = true
    return message
  }

  readonly #flush = (): void => {
    const due = this.#due
    this.#isFlushDue = false
    if (due.length === 0) return
    this.#due = []
    this.#context.run(() => {
      for (const connection of due) this.#transmit(connection)
    })
  }

  #transmit(connection: Connection): void {
    const { peer, outbox } = connection
    while (outbox.length > 0 && connection.burstBytes < BURST_BYTES) {
      const message = outbox.shift() as Outgoing
      connection.queuedBytes -= message.bytes
      connection.burstBytes += message.bytes
      this.#mounted.layer.send(peer, message)
    }
    if (outbox.length > 0) void this.#resume(connection)
  }

  async #resume(connection: Connection): Promise<void> {
    await this.#mounted.drained({ to: connection.peer })
    connection.burstBytes = 0
    if (!this.#context.node.isClosed) this.#context.run(() => this.#transmit(connection))
  }
}
