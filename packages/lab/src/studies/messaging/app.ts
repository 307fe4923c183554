import type { HearsayNode } from 'hearsay'
import type { endpointState, Mailbox, mailbox } from 'hearsay-extras'

/** A node with the plugins of an edge server. */
export type EdgeNode = HearsayNode<readonly [ReturnType<typeof mailbox>, ReturnType<typeof endpointState>]>

/** A monotonic clock, in milliseconds. */
export interface Clock {
  readonly now: number
  sleep(ms: number): Promise<void>
}

/** A chat message. Its id is the sender's name, a slash and a counter. */
export interface Chat {
  readonly id: string
  readonly to: string
  readonly text: string
}

/**
 * Where a busy edge server forwards a message: nowhere (`home`), to any peer (`random`), or to a peer with spare
 * capacity (`gossip`).
 */
export type Routing = 'home' | 'random' | 'gossip'

/** The settings of an edge server. */
export interface EdgeOptions {
  /** How many messages this server may admit per second. */
  readonly capacity: number
  readonly routing: Routing
  readonly ttlMs: number
  readonly clock: Clock
  /** A source of random numbers, such as `Math.random`. */
  readonly random: () => number
}

/** A server counts as busy if its queueing delay exceeds this. */
const BUSY_MS = 150
/** A server refuses messages while its queueing delay is above this limit. Phones retry the refused messages. */
const MAX_QUEUE_MS = 2000
const LOAD_INTERVAL_MS = 1000
const RETRY_MS = 1000
const WRITE = { timeoutMs: 3000 }
/** The id prefix of an expiry notice, which tells a sender that its message has expired. */
const NOTICE = 'expired:'

/** Accepts messages from phones, and delivers messages to the phones that are connected to this server. */
export class EdgeServer {
  readonly #node: EdgeNode
  readonly #mail: Mailbox
  readonly #options: EdgeOptions
  /** The earliest time at which the rate limit allows another message. */
  #freeAt = 0
  #admitted = 0
  #isStopped = false

  constructor(node: EdgeNode, mail: Mailbox, options: EdgeOptions) {
    this.#node = node
    this.#mail = mail
    this.#options = options
    node.handle('admit', (payload) => this.#admit(JSON.parse(Buffer.from(payload).toString()) as Chat))
    void this.#reportExpired()
    if (options.routing === 'gossip') void this.#publishLoad()
  }

  /**
   * Resolves when two servers have the message on disk. If the promise rejects, the phone retries with the same message
   * id.
   */
  async submit(chat: Chat): Promise<void> {
    const peer = this.#queueMs > BUSY_MS ? this.#pickPeer() : undefined
    if (peer === undefined) return this.#admit(chat)
    await this.#node.request(peer, 'admit', JSON.stringify(chat), { timeoutMs: MAX_QUEUE_MS + WRITE.timeoutMs })
  }

  /** Serves one connection. `deliver` resolves when the phone has confirmed the message, and rejects if the link drops. */
  async serve(user: string, deliver: (chat: Chat) => Promise<void>, signal: AbortSignal): Promise<void> {
    for await (const { id, to, text } of this.#mail.receive(user, { signal })) {
      await deliver({ id, to, text })
      this.#mail.ack(to, id, WRITE).catch(() => {}) // at worst, the next connection delivers it again
    }
  }

  /** Stops the background work. The node stays open. */
  stop(): void {
    this.#isStopped = true
  }

  get #queueMs(): number {
    return Math.max(0, this.#freeAt - this.#options.clock.now)
  }

  async #admit({ id, to, text }: Chat): Promise<void> {
    const { clock, capacity, ttlMs } = this.#options
    const queueMs = this.#queueMs
    if (queueMs > MAX_QUEUE_MS) throw new Error('the server is overloaded')
    this.#freeAt = clock.now + queueMs + 1000 / capacity
    this.#admitted++
    if (queueMs > 0) await clock.sleep(queueMs)
    if (this.#isStopped) throw new Error('the server has stopped')
    await this.#mail.send(to, text, { id, ttlMs, ...WRITE })
  }

  /** Picks a random peer, weighted by spare capacity. If all servers picked the idlest peer, they would overload it. */
  #pickPeer(): string | undefined {
    const { routing, random } = this.#options
    if (routing === 'home') return undefined
    const peers = this.#node.members().filter(({ name, status }) => status === 'alive' && name !== this.#node.name)
    const weights = peers.map(({ name }) =>
      routing === 'random' ? 1 : Number(Buffer.from(this.#node.endpointState.get(name, 'spare') ?? []).toString()),
    )
    let left = random() * weights.reduce((sum, weight) => sum + weight, 0)
    return peers[weights.findIndex((weight) => (left -= weight) < 0)]?.name
  }

  /** Gossips this server's spare capacity: how many more messages per second it could admit once its queue is empty. */
  async #publishLoad(): Promise<void> {
    const { clock, capacity } = this.#options
    for (let rate = 0; !this.#isStopped && !this.#node.isClosed; await clock.sleep(LOAD_INTERVAL_MS)) {
      rate = (rate + (this.#admitted * 1000) / LOAD_INTERVAL_MS) / 2
      this.#admitted = 0
      const spare = Math.max(capacity / 20, capacity * (1 - this.#queueMs / MAX_QUEUE_MS) - rate)
      this.#node.endpointState.set('spare', spare.toFixed(2))
    }
  }

  /**
   * Notifies the sender of each expired message. All servers use the same notice id, so the sender gets only one
   * notice.
   */
  async #reportExpired(): Promise<void> {
    const report = async ({ id, to }: Chat): Promise<void> => {
      const sender = id.slice(0, id.lastIndexOf('/'))
      if (!id.startsWith(NOTICE)) await this.#mail.send(sender, to, { id: NOTICE + id, ...WRITE })
      await this.#mail.discard(to, id, WRITE)
    }
    const isActive = (): boolean => !this.#isStopped && !this.#mail.isClosed
    const pause = (): Promise<void> => this.#options.clock.sleep(RETRY_MS)
    const collect = async (): Promise<void> => {
      for await (const chat of this.#mail.expired()) void retry(() => report(chat), pause, isActive)
    }
    await retry(collect, pause, isActive)
  }
}

/** A phone's connection to the nearest running server. Its two methods reject if the connection drops. */
export interface Uplink {
  submit(chat: Chat): Promise<void>
  /** Passes each incoming message to `onChat` and confirms the message. Runs until the connection ends. */
  listen(onChat: (chat: Chat) => void): Promise<void>
}

/** The user interface of a phone. */
export interface Screen {
  show(chat: Chat): void
  markUndelivered(id: string): void
}

/**
 * A chat client. It keeps its message counter, its unsent messages and the ids of displayed messages in memory. A
 * production client would persist them.
 */
export class Phone {
  readonly #user: string
  readonly #uplink: Uplink
  readonly #pause: () => Promise<void>
  readonly #shown = new Set<string>()
  #counter = 0
  #isOn = true

  /** @param pause - Waits before a retry. */
  constructor(user: string, uplink: Uplink, pause: () => Promise<void>) {
    this.#user = user
    this.#uplink = uplink
    this.#pause = pause
  }

  /** Returns the message's id at once, and retries in the background until a server has accepted the message. */
  send(to: string, text: string): string {
    const chat = { id: `${this.#user}/${++this.#counter}`, to, text }
    void this.#retry(() => this.#uplink.submit(chat))
    return chat.id
  }

  /** Starts receiving, and shows each message once on `screen`. It runs until {@link turnOff} is called. */
  turnOn(screen: Screen): void {
    void this.#retry(() =>
      this.#uplink.listen((chat) => {
        if (this.#shown.has(chat.id)) return // a redelivery after a lost acknowledgment
        this.#shown.add(chat.id)
        if (chat.id.startsWith(NOTICE)) screen.markUndelivered(chat.id.slice(NOTICE.length))
        else screen.show(chat)
      }),
    )
  }

  turnOff(): void {
    this.#isOn = false
  }

  #retry(attempt: () => Promise<void>): Promise<void> {
    return retry(attempt, this.#pause, () => this.#isOn)
  }
}

async function retry(attempt: () => Promise<void>, pause: () => Promise<void>, isActive: () => boolean): Promise<void> {
  while (isActive()) {
    try {
      return await attempt()
    } catch {
      await pause()
    }
  }
}
