import type { Codec, Finding, LeaveOptions, ReplicatedStore, StoredEntry, UnconfirmedState } from 'hearsay'
import { errorMessage, toHex } from 'hearsay-common'
import { checkedPayload, checkName, checkOptions, HearsayError, integers, numbers, type Steps } from 'hearsay/core'
import {
  type Context,
  decodeText,
  decodeValue,
  type Encodable,
  encodeValue,
  Handle,
  handleContext,
  runInTurns,
  validateAckOptions,
  WAIT_RULES,
  type WaitOptions,
} from 'hearsay/plugin-api'
import type {
  ExpiredMessage,
  MailboxMessage,
  MailboxSendOptions,
  MailboxSendResult,
  MailboxStatus,
  MailboxWriteOptions,
} from './api.ts'
import { type MessageSource, MessageStream } from './message-stream.ts'
import { type PendingEntry, PendingIndex } from './pending-index.ts'
import { keyOf, type MailboxRecord, type MessageRecord, prevailing } from './records.ts'

/** The numeric options of a mailbox, with defaults applied. */
export type MailboxSettings = Readonly<
  Record<'replicas' | 'ttlMs' | 'dedupeMs' | 'maxMessageBytes' | 'maxMessages', number>
>

/**
 * How often to check for expired messages. A timer per message would fire at the wrong time if the wall clock jumped.
 */
const EXPIRY_POLL_MS = 1000
const DEFAULT_TIMEOUT_MS = 30_000
/** The mailbox reports a problem if an expired message has not been discarded after this long. */
const OVERDUE_MS = 600_000

/**
 * Holds messages for recipients that are often offline, until each message is acknowledged. Every node that opens the
 * mailbox has all messages, so a recipient can use any node.
 *
 * `close()` waits until a peer confirms having all messages. If no peer confirms, `close()` reports the mailbox's store
 * as unconfirmed.
 *
 * @example
 * const node = await createNode({ plugins: [mailbox()] })
 * const mail = await node.mailbox('chat', { replicas: 1 })
 * await mail.send('bob', 'hello', { id: 'alice/1' })
 * for await (const message of mail.receive('bob')) await mail.ack(message.to, message.id)
 */
export class Mailbox<T = Uint8Array> extends Handle {
  readonly #context: Context
  readonly #store: ReplicatedStore<MailboxRecord>
  readonly #settings: MailboxSettings
  readonly #codec: Codec<T>
  readonly #index = new PendingIndex()
  /** One function per open iterator. Calling the function ends that iterator. */
  readonly #streams = new Set<() => void>()

  private constructor(
    context: Context,
    name: string,
    store: ReplicatedStore<MailboxRecord>,
    settings: MailboxSettings,
    codec: Codec<T>,
  ) {
    super(context, 'mailbox', name, undefined)
    this.#context = handleContext(context, 'mailbox', name)
    this.#codec = codec
    store.on('warning', (warning) => this.dispatch('warning', warning))
    store.on('close', () => void this.close().catch(() => {}))
    this.#store = store
    this.#settings = settings
  }

  /** @internal Use `node.mailbox`. */
  static async open<T>(
    context: Context,
    name: string,
    store: ReplicatedStore<MailboxRecord>,
    settings: MailboxSettings,
    codec: Codec<T>,
  ): Promise<Mailbox<T>> {
    const { host } = context
    const mailbox = new Mailbox(context, name, store, settings, codec)
    void mailbox.#follow()
    await runInTurns(host, mailbox.#load(), () => new Promise((resolve) => host.defer(resolve)))
    return mailbox
  }

  /** @internal Returns findings about expired messages that the application has not discarded. */
  static findingsOf(mailbox: Mailbox<unknown>): Finding[] {
    const limit = mailbox.#now() - OVERDUE_MS
    let count = 0
    for (const { expiresAt } of mailbox.#index.all()) if (expiresAt < limit) count++
    const message = `mailbox "${mailbox.name}" holds messages that expired over ten minutes ago: ${count}`
    const advice = 'Read them from expired() and call discard() for each, or they fill the mailbox'
    return count === 0 || mailbox.isClosed ? [] : [{ code: 'ERR_MAILBOX_EXPIRED', message, advice }]
  }

  /** Whether the mailbox or its node is closed or closing. */
  override get isClosed(): boolean {
    return this.#store.isClosed
  }

  /**
   * The total number of messages that this node holds, across all recipients. Acknowledged and discarded messages do
   * not count.
   */
  get size(): number {
    return this.#index.size
  }

  /**
   * Stores a message for a recipient. Resolves when `replicas` nodes hold the message. After `ERR_TIMEOUT`,
   * `ERR_ABORTED`, `ERR_FILE` or `ERR_CLOSED`, the message may still be delivered. In that case, retry with the same
   * `id`. The retry may use any node.
   *
   * @param to - Any name of 1 to 128 bytes of UTF-8. Recipients need not be registered.
   * @param value - A value for the mailbox's codec; by default, a string (stored as UTF-8) or bytes. At most
   *   `maxMessageBytes` when encoded.
   * @throws {HearsayError} `ERR_STORE_FULL` if the recipient has `maxMessages` messages; `ERR_TOO_LARGE`;
   *   `ERR_STORE_FULL`; `ERR_CORRUPT`; `ERR_BAD_OPTION`. With these five errors, the message was not stored.
   * @example
   * const mail = await node.mailbox('chat')
   * await mail.send('bob', 'hello', { id: 'alice/1', ttlMs: 3_600_000 })
   */
  async send(to: string, value: Encodable<T>, options: MailboxSendOptions = {}): Promise<MailboxSendResult> {
    const { ttlMs: maxTtlMs, maxMessageBytes, maxMessages } = this.#settings
    checkOptions(options, { ...WAIT_RULES, id: 'string', ttlMs: numbers(1, maxTtlMs), replicas: integers(1) })
    const { id = toHex(this.#context.host.crypto.randomBytes(16)), ttlMs = maxTtlMs, ...writeOptions } = options
    const key = keyOf(to, id)
    const bytes = checkedPayload(encodeValue(this.#codec, value), maxMessageBytes, 'maxMessageBytes')
    const known = this.#read(key)
    if (known !== undefined) {
      // The earlier call may not have reached its replicas, so the message is written again.
      if (known.state === 'pending') await this.#write(key, known, writeOptions)
      return { id, isDuplicate: true }
    }
    const earlier = this.#index.of(to)
    if (earlier.size >= maxMessages) {
      const advice = 'retry when some have been acknowledged or discarded, or raise maxMessages'
      throw new HearsayError('ERR_STORE_FULL', `${JSON.stringify(to)} already has ${earlier.size} messages: ${advice}`)
    }
    const sentAt = this.#now()
    let position = sentAt
    for (const entry of earlier) position = Math.max(position, entry.position + 1)
    const expiresAt = sentAt + Math.ceil(ttlMs)
    await this.#write(key, { state: 'pending', to, id, payload: bytes, sentAt, position, expiresAt }, writeOptions)
    return { id, isDuplicate: false }
  }

  /**
   * Iterates over a recipient's stored messages, oldest first, and then over new ones as they arrive. An iterator
   * yields each message once, and skips acknowledged and expired messages. A new iterator yields the unacknowledged
   * messages again. Iteration starts when the mailbox is {@link ready}, and rejects if `ready()` rejects. It ends when
   * the signal aborts or the mailbox closes.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`
   * @example
   * const mail = await node.mailbox('chat')
   * for await (const { id, text } of mail.receive('bob')) {
   *   console.log(text)
   *   await mail.ack('bob', id)
   * }
   */
  receive(to: string, options: Pick<WaitOptions, 'signal'> = {}): AsyncIterableIterator<MailboxMessage<T>> {
    checkName('recipient', to)
    const yielded = new WeakSet<PendingEntry>()
    let wakeUp = (): void => {}
    let cancelPoll = (): void => {}
    const scan = (): Iterator<MailboxMessage<T>> => {
      const entries = this.#index.of(to)
      const now = this.#now()
      cancelPoll()
      // A message that looks expired is pending again if a fast clock is corrected.
      if ([...entries].some(({ expiresAt }) => expiresAt <= now))
        cancelPoll = this.#context.host.schedule(EXPIRY_POLL_MS, wakeUp)
      return this.#scan(entries, yielded, false)
    }
    return this.#stream(options, scan, (wake) => {
      wakeUp = wake
      const stop = this.#index.listeners.add(to, wake)
      return () => {
        cancelPoll()
        stop()
      }
    })
  }

  /**
   * Marks a message as delivered, and deletes its payload. Resolves when `replicas` nodes hold the acknowledgment. You
   * can call this method more than once, and on any node. If the message has not reached this node yet, the call waits
   * for it. An unknown id therefore causes a timeout.
   *
   * @throws {HearsayError} `ERR_TIMEOUT`, `ERR_ABORTED`, `ERR_FILE` or `ERR_CLOSED`: the acknowledgment may or may not
   *   take effect. Also throws `ERR_CORRUPT` and `ERR_BAD_OPTION`.
   */
  async ack(to: string, id: string, options: MailboxWriteOptions = {}): Promise<void> {
    validateAckOptions(options)
    const key = keyOf(to, id)
    const known = this.#read(key)
    if (known !== undefined)
      return await this.#write(key, { state: 'acknowledged', expiresAt: known.expiresAt }, options)
    const { host } = this.#context
    const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options
    const deadline = host.now() + timeoutMs
    const changes = this.#store.watch(key, signal && { signal })
    const cancel = host.schedule(timeoutMs, () => void changes.return?.())
    for await (const change of changes) if (change.key === key && change.entry !== undefined) break
    cancel()
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', 'the acknowledgment was aborted', { cause: signal.reason })
    if (this.#read(key) === undefined) {
      const message = `this node has no message ${JSON.stringify(id)} for ${JSON.stringify(to)} after ${timeoutMs} ms`
      throw new HearsayError(
        'ERR_TIMEOUT',
        `${message}, so nothing was acknowledged: check the id, or use another node`,
      )
    }
    await this.ack(to, id, { ...options, timeoutMs: Math.max(1, Math.ceil(deadline - host.now())) })
  }

  /**
   * Iterates over the messages that expired without an acknowledgment. It covers all recipients. Each message is
   * yielded within a second of its expiry. Until you {@link discard} a message, every `expired()` iterator on every
   * node will yield it. Iteration starts and ends as in {@link receive}.
   *
   * @example
   * const mail = await node.mailbox('chat')
   * for await (const { to, id } of mail.expired()) {
   *   console.warn(`message ${id} did not reach ${to}`)
   *   await mail.discard(to, id)
   * }
   */
  expired(options: Pick<WaitOptions, 'signal'> = {}): AsyncIterableIterator<ExpiredMessage<T>> {
    const yielded = new WeakSet<PendingEntry>()
    const quarantined = new Set<string>()
    const poll = (wake: () => void): (() => void) => {
      const schedule = (): (() => void) =>
        this.#context.host.schedule(EXPIRY_POLL_MS, () => {
          cancel = schedule()
          wake()
        })
      let cancel = schedule()
      return () => cancel()
    }
    return this.#stream(options, () => this.#scanExpired(yielded, quarantined), poll)
  }

  /**
   * Deletes an expired message that {@link expired} has yielded on this node. Its status is still reported as `expired`
   * afterwards. The call does nothing if the id is unknown or the message was acknowledged. Resolves and throws like
   * {@link ack}.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` if the message has not expired by this node's clock.
   */
  async discard(to: string, id: string, options: MailboxWriteOptions = {}): Promise<void> {
    validateAckOptions(options)
    const key = keyOf(to, id)
    const { quarantine } = this.#store
    if (quarantine.size > 0 && (await quarantine.discard(key)) > 0) return
    const known = this.#read(key)
    if (known?.state === 'pending' && known.expiresAt > this.#now())
      throw new HearsayError(
        'ERR_BAD_OPTION',
        `message ${JSON.stringify(id)} has not expired: discard only messages that expired() has yielded`,
      )
    if (known !== undefined && known.state !== 'acknowledged')
      await this.#write(key, { state: 'expired', expiresAt: known.expiresAt }, options)
  }

  /**
   * Returns the state of a message on this node, or `undefined` if its id is unknown or no longer remembered.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_CORRUPT` while a corrupt record is being fetched again; `ERR_CLOSED`.
   */
  status(to: string, id: string): MailboxStatus | undefined {
    const known = this.#read(keyOf(to, id))
    return known?.state === 'pending' && known.expiresAt <= this.#now() ? 'expired' : known?.state
  }

  /**
   * Resolves when this node has joined the cluster and caught up with the mailbox. The node has caught up once it has
   * synced with one complete replica. If the node finds no complete replica, it waits until it has heard from every
   * member that may have a replica. It also gets the messages in the data directories of live members that have the
   * mailbox closed.
   *
   * @throws {HearsayError} As `ReplicatedStore.ready()`.
   */
  override ready(options: WaitOptions = {}): Promise<void> {
    return this.#store.ready(options)
  }

  protected override async release(options: LeaveOptions): Promise<readonly UnconfirmedState[]> {
    return (await this.#store.close(options)).unconfirmed
  }

  #now(): number {
    return Math.floor(this.#context.host.wallClock())
  }

  #read(key: string): MailboxRecord | undefined {
    const entry = this.#store.get(key)
    return entry && prevailing(entry.values, this.#settings.dedupeMs)
  }

  /** Writes a record, replacing all of this node's records for the key. */
  #write(key: string, record: MailboxRecord, options: MailboxWriteOptions): Promise<void> {
    const { replicas = this.#settings.replicas } = options
    const ttlMs =
      record.state === 'pending' ? undefined : Math.max(0, record.expiresAt - this.#now()) + this.#settings.dedupeMs
    const seen = this.#store.get(key)?.seen ?? []
    const written = this.#store.set(key, record, { ...options, replicas, ttlMs, seen })
    this.#update(key, this.#store.get(key)) // at once, so that concurrent calls see the count and the order
    return written
  }

  *#load(): Steps {
    for (const [key, entry] of this.#store.entries()) {
      this.#update(key, entry)
      yield
    }
  }

  async #follow(): Promise<void> {
    // The entry is read again, because a local write may have overtaken the change.
    for await (const { key } of this.#store.watch()) this.#update(key, this.#tryGet(key))
    for (const end of this.#streams) end()
  }

  /**
   * Reads a key, or returns `undefined` if its record is unreadable. The store reports and repairs such records itself.
   */
  #tryGet(key: string): StoredEntry<MailboxRecord> | undefined {
    try {
      return this.#store.get(key)
    } catch (error) {
      if (error instanceof HearsayError) return undefined
      throw error
    }
  }

  #update(key: string, entry: StoredEntry<MailboxRecord> | undefined): void {
    const record = entry && prevailing(entry.values, this.#settings.dedupeMs)
    if (record?.state === 'pending') return this.#index.set(key, record)
    this.#index.delete(key)
    if (hasStaleCopy(entry)) this.#context.host.defer(() => this.#repair(key))
  }

  /**
   * Removes a leftover copy of an acknowledged or discarded message. Errors are ignored, because peers also remove the
   * copy.
   */
  #repair(key: string): void {
    const entry = this.#tryGet(key)
    if (entry && hasStaleCopy(entry))
      this.#write(key, prevailing(entry.values, this.#settings.dedupeMs), { replicas: 1 }).catch(() => {})
  }

  #stream<Item>(
    options: Pick<WaitOptions, 'signal'>,
    scan: () => Iterator<Item>,
    listen: (wake: () => void) => () => void,
  ): MessageStream<Item> {
    const { signal } = checkOptions(options, { signal: WAIT_RULES.signal })
    const subscribe: MessageSource<Item>['subscribe'] = (wake, end) => {
      const stop = listen(wake)
      this.#streams.add(end)
      return () => {
        stop()
        this.#streams.delete(end)
      }
    }
    const ready = (ended: AbortSignal): Promise<void> =>
      this.ready({ signal: ended }).catch((error: unknown) => {
        if (!this.isClosed) throw error
      })
    return new MessageStream({ ready, scan, subscribe }, this.isClosed ? AbortSignal.abort() : signal)
  }

  /** Yields messages one at a time, skipping any that have been acknowledged in the meantime. */
  *#scan(
    entries: Iterable<PendingEntry>,
    yielded: WeakSet<PendingEntry>,
    isExpired: boolean,
  ): Generator<MailboxMessage<T>> {
    const now = this.#now()
    const due: PendingEntry[] = []
    for (const entry of entries) if (entry.expiresAt <= now === isExpired && !yielded.has(entry)) due.push(entry)
    for (const entry of due.sort((a, b) => a.position - b.position || (a.key < b.key ? -1 : 1))) {
      const values = this.#tryGet(entry.key)?.values
      const record = values && prevailing(values, this.#settings.dedupeMs)
      if (record?.state !== 'pending' || record.expiresAt <= this.#now() !== isExpired) continue
      yielded.add(entry)
      const message = this.#messageOf(record)
      if (isExpired || 'value' in message) yield message
    }
  }

  /**
   * Converts a record to a message. If the codec rejects the payload, `value` is omitted, and the message later expires
   * without being delivered.
   */
  #messageOf({ to, id, payload, sentAt, expiresAt }: MessageRecord): MailboxMessage<T> {
    const message = { to, id, payload, text: decodeText(payload), sentAt, expiresAt }
    try {
      return { ...message, value: decodeValue(this.#codec, payload, `message ${JSON.stringify(id)}`) }
    } catch (error) {
      this.#context.warn({ code: 'ERR_UNDECODABLE', message: `mailbox "${this.name}": ${errorMessage(error)}` })
      return message as MailboxMessage<T>
    }
  }

  *#scanExpired(yielded: WeakSet<PendingEntry>, quarantined: Set<string>): Generator<ExpiredMessage<T>> {
    for (const message of this.#scan(this.#index.all(), yielded, true)) yield { ...message, reason: 'ttl' }
    if (this.isClosed || this.#store.quarantine.size === 0) return
    for (const [key, { values }] of [...this.#store.quarantine.entries()]) {
      const record = prevailing(values, this.#settings.dedupeMs)
      if (record.state !== 'pending' || quarantined.has(key)) continue
      quarantined.add(key)
      yield { ...this.#messageOf(record), reason: 'quarantine' }
    }
  }
}

/**
 * Returns whether a store entry holds both a pending message and its receipt. The receipt normally replaces the
 * message, but a retried `send()` can leave both.
 */
function hasStaleCopy(entry: StoredEntry<MailboxRecord> | undefined): boolean {
  const copies = entry?.values.filter(({ state }) => state === 'pending').length ?? 0
  return copies > 0 && copies !== entry?.values.length
}
