import { toHex } from '../../../base/hex.ts'
import { unit } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import { HybridClock } from '../clocks/hybrid-clock.ts'
import { wordsToBytes } from '../reconcile/words.ts'
import { CausalView } from './causal-view.ts'
import type { Divergence, Fetched, StoreComparison, CopyDifference } from './comparison.ts'
import { Conditions } from './conditions.ts'
import { Copies } from './copies.ts'
import { Courier } from './courier.ts'
import type { StoreChange, StoreEntry, StoreWrite, WriteOptions } from './entry.ts'
import type { StoreEvent } from './events.ts'
import { Intake } from './intake.ts'
import { Herald } from './herald.ts'
import { hasValue } from './life.ts'
import type { News, Portion, StoreMessage } from './messages.ts'
import { type StoreOptions, storeOptions } from './options.ts'
import { Outlet } from './outlet.ts'
import { type ConflictPolicy, Policies } from './policies.ts'
import type { Sealed } from './record.ts'
import { type Change, Records } from './records.ts'
import { Repair } from './repair.ts'
import { Session, type SessionHost } from './session.ts'
import type { RecordStorage } from './storage.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'
import { Urgency } from './urgency.ts'
import { Watchers } from './watchers.ts'
import { Writer } from './writer.ts'

const TIMER = { period: 0, retry: 1, courier: 2 } as const

/** What a {@link Store} must be given. */
export interface StoreSetup {
  readonly storage: RecordStorage
  /** 16 secret bytes that all nodes of the store share: who knows them can disturb comparisons. */
  readonly secret: Uint8Array
  /** Others by which peers may compare while it is being changed. Default none. */
  readonly otherSecrets?: readonly Uint8Array[]
  /** The time of day, ms since 1970. */
  readonly wallMs: () => number
  /** By the beginnings of keys; the longest counts. The same on all nodes. Default: the last writer wins. */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /** By the beginnings of keys: where a peer lacks much, it is sent what has the greater number first. Default 0. */
  readonly priorities?: Readonly<Record<string, number>>
}

/**
 * A map that every node has a copy of and may change at any time. What is new is passed on at once, what was missed is
 * found by comparing with random peers (Demers et al., "Epidemic algorithms for replicated database maintenance", PODC
 * 1987). Each start is another writer, with a clock of its own. Guarantees and limits: README.md.
 */
export class Store implements Layer<StoreMessage> {
  readonly #env: Env<StoreMessage>
  readonly #wallMs: () => number
  readonly #options: StoreOptions
  readonly #policies: Policies
  readonly #clock: HybridClock
  readonly #records: Records
  readonly #view: CausalView
  readonly #writer: Writer
  readonly #watchers: Watchers
  readonly #outlet: Outlet
  readonly #courier: Courier
  readonly #herald: Herald
  readonly #intake: Intake
  readonly #repair: Repair
  readonly #conditions = new Conditions()
  readonly #copies = new Copies()

  /** @throws OptionError; RangeError for a secret of another length */
  constructor(env: Env<StoreMessage>, sampler: PeerSampler, setup: StoreSetup, options: Partial<StoreOptions> = {}) {
    this.#env = env
    this.#options = storeOptions(options)
    this.#policies = new Policies(setup.conflicts ?? {})
    const { storage, secret, otherSecrets = [] } = setup
    const wallMs = (): number => Math.floor(setup.wallMs())
    const { maxAheadMs, dormantMs, causalMs, bytesPerSecond, fanout } = this.#options
    this.#wallMs = wallMs
    const newClock = (): HybridClock => new HybridClock(wallMs, { node: env.random(), maxAheadMs })
    this.#clock = newClock()
    const onDamage = (key: string, reason: string): void => this.#refuse(env.self, key, reason)
    this.#records = new Records(storage, { wallMs, dormantMs, onDamage })
    const linked = this.#records.load()
    this.#view = new CausalView(this.#records, { wallMs, causalMs }, linked)
    this.#writer = new Writer({
      records: this.#records,
      view: this.#view,
      policies: this.#policies,
      options: this.#options,
      clock: this.#clock,
      newClock,
    })
    this.#watchers = new Watchers(() => env.random())
    for (const key of this.#records.keys('')) this.#watchers.onChange(key)
    this.#outlet = new Outlet(env, bytesPerSecond)
    this.#courier = new Courier(env, TIMER.courier, new Urgency(this.#records, setup.priorities ?? {}), this.#outlet)
    this.#herald = new Herald(env, { sampler, outlet: this.#outlet, copies: this.#copies, fanout })
    this.#intake = new Intake(this.#records, this.#policies, this.#options, {
      wallMs,
      latestMs: () => this.#clock.latestMs,
      onRefused: (from, key, reason) => this.#refuse(from, key, reason),
    })
    this.#repair = new Repair(env, sampler, [secret, ...otherSecrets], {
      records: this.#records,
      outlet: this.#outlet,
      copies: this.#copies,
      timer: TIMER.retry,
      dormantMs,
      wallMs,
      latestMs: () => this.#clock.latestMs,
      onForgotten: (records) => this.#forget(records),
      onNonsense: (from, reason) => this.#refuse(from, undefined, reason),
    })
  }

  /** Other secrets count from now on. */
  renewSecrets({ secret, otherSecrets = [] }: Pick<StoreSetup, 'secret' | 'otherSecrets'>): void {
    this.#repair.renew([secret, ...otherSecrets])
  }

  /** A number that grows with each change of this node's copy. */
  get version(): number {
    return this.#watchers.version
  }

  /** Keys that have a value. */
  get size(): number {
    return this.#records.valued
  }

  /** The last comparison with a peer that came to its end. */
  get comparison(): StoreComparison | undefined {
    return this.#repair.last
  }

  /** What this node lacked and has fetched by comparing, and what that took. */
  get fetched(): Fetched {
    return this.#repair.fetched
  }

  /** Compares with a random peer now, and not only when it is time: what the peer has now is here afterwards. */
  compare(): void {
    this.#repair.beginAnew()
  }

  /** Compares with one peer as soon as possible. @param tell is given in what it differed; nothing if it does not answer */
  compareWith(peer: PeerId, tell: (difference: CopyDifference | undefined) => void): void {
    this.#repair.inquire(peer, tell)
  }

  /** With whom this copy was not equal when they were last compared. */
  get divergences(): readonly Divergence[] {
    return this.#repair.divergences
  }

  /** The same on all nodes that have the same records. */
  get digest(): string {
    const { set } = this.#records
    return toHex(wordsToBytes(set.sum(0, set.size)))
  }

  /** What is known here now. @throws StoreError `ERR_DAMAGED` */
  get(key: string): StoreEntry | undefined {
    const record = this.#sound(key, this.#records.read(key))
    return record && this.#entryOf(record)
  }

  /** All keys with a prefix that are there now, in order. What is damaged is left out. */
  *entries(prefix = ''): Generator<[key: string, entry: StoreEntry]> {
    for (const key of [...this.#records.keys(prefix)]) {
      const record = this.#records.read(key)
      const entry = record && this.#entryOf(record)
      if (entry !== undefined) yield [key, entry]
    }
  }

  /**
   * Writes a value. It can be read here at once, others hear of it when it is durable.
   * @param onDurable called when the write would survive a crash of this node, maybe before this method returns
   * @throws StoreError, RangeError for a time that is none; then nothing is written
   */
  set(key: string, value: Uint8Array, options: WriteOptions = {}, onDurable?: () => void): void {
    this.batch([{ ...options, key, value }], onDurable)
  }

  /** Deletes a key, whether it is known here or not. For the rest see {@link set}. */
  delete(key: string, onDurable?: () => void): void {
    this.batch([{ key, value: undefined }], onDurable)
  }

  /** Several writes at once: here all are kept or none, to others they come one by one. For the rest see {@link set}. */
  batch(writes: readonly StoreWrite[], onDurable?: () => void): void {
    this.#keep(this.#writer.changesBy(writes), onDurable)
  }

  /**
   * Waits until other nodes have what was written here, or what has replaced it, so that it would survive them too. Who
   * begins within `onDurable` is told by them as soon as it is so, others when this node has compared with them.
   * @param keys of writes that are durable here
   * @param tell called once, maybe never
   * @returns a function that ends the waiting
   */
  whenCopied(keys: readonly string[], others: number, tell: () => void): () => void {
    return this.#copies.wait(keys, others, tell)
  }

  /**
   * A client's way in that never sees an effect without its causes, wherever it goes. What is written through it costs
   * some bytes more.
   * @param token of a session on another node, or an earlier one here: see `Session.isCaughtUp`
   * @throws DecodeError for a token that is none
   */
  session(token?: Uint8Array): Session {
    return new Session(this.#sessionHost(), token)
  }

  /**
   * Tells of each change of a key with a prefix, once it is durable here.
   * @param since a {@link version}: of each key that has changed after it the last change is told before this returns; if
   *   another process gave it, all are
   * @returns a function that ends it
   */
  watch(prefix: string, onChange: (change: StoreChange) => void, since?: number): () => void {
    const tell = (key: string, version: number): void => {
      const record = this.#records.read(key)
      onChange({ key, entry: record && this.#entryOf(record), version })
    }
    return this.#watchers.watch(prefix, tell, since)
  }

  /** Part of a large message has come from a peer, or is asked for by it: what this node waits for may be on its way. */
  onSign(from: PeerId): void {
    this.#repair.onSign(from)
  }

  start(): void {
    this.#env.setTimer(unit(() => this.#env.random()) * this.#options.periodMs, TIMER.period, 0)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.courier) this.#courier.onTimer()
    else if (kind === TIMER.retry) this.#repair.onTimer(key)
    else {
      this.#env.setTimer(this.#options.periodMs, TIMER.period, 0)
      this.#age()
      this.#repair.begin()
    }
  }

  onMessage(from: PeerId, message: StoreMessage): void {
    if (message.tag === STORE_TAGS.answer || message.tag === STORE_TAGS.portion) this.#repair.onSign(from)
    switch (message.tag) {
      case STORE_TAGS.news:
        return this.#onNews(from, message)
      case STORE_TAGS.kept:
        return this.#copies.kept(from, message.turn)
      case STORE_TAGS.ask:
        this.#age() // so that clocks alone decide what is over, not who has looked last
        return this.#repair.onAsk(from, message)
      case STORE_TAGS.answer:
        return this.#repair.onAnswer(from, message)
      case STORE_TAGS.want:
        return this.#courier.onWant(from, message)
      default:
        return this.#onPortion(from, message)
    }
  }

  onEvent(): void {}

  #entryOf(record: Sealed): StoreEntry | undefined {
    const { key, seen } = record
    const now = this.#wallMs()
    const standing = this.#countingIn(record).filter(({ value, untilMs }) => value !== undefined && untilMs > now)
    const [first] = standing
    if (first === undefined) return undefined
    const values = standing.flatMap(({ value }) => value ?? [])
    return { values: this.#policies.shown(key, values), stamp: first.stamp, seen }
  }

  /** @throws StoreError `ERR_DAMAGED` if there is no record only because it cannot be read */
  #sound(key: string, record: Sealed | undefined): Sealed | undefined {
    if (record === undefined && this.#records.isDamaged(key))
      throw new StoreError('ERR_DAMAGED', `what is stored of ${key} is damaged; it is being fetched from others`)
    return record
  }

  #sessionHost(): SessionHost {
    return {
      view: this.#view,
      latestMs: () => this.#clock.latestMs,
      keys: (prefix) => this.#records.keys(prefix),
      read: (key) => this.#sound(key, this.#view.read(key)),
      entryOf: (record) => this.#entryOf(record),
      countingIn: (record) => this.#countingIn(record),
      keepsAll: (key) => this.#policies.keepingOf(key) === 'all',
      changesBy: (writes, causes) => this.#writer.linkedChangesBy(writes, causes),
      keep: (changes, onDurable) => this.#keep(changes, onDurable),
      once: (isSo, tell) => this.#conditions.once(isSo, tell),
    }
  }

  #countingIn({ key, versions }: Sealed): readonly Version[] {
    return this.#policies.keepingOf(key) === 'all' ? versions : versions.slice(0, 1)
  }

  #keep(changes: readonly Change[], onDurable?: () => void): void {
    this.#commit(changes, () => {
      onDurable?.() // who waits for copies says so now
      this.#herald.publish(changes)
    })
  }

  #age(): void {
    this.#view.onTime()
    this.#commit(this.#records.age())
    this.#conditions.look()
  }

  #forget(records: readonly Sealed[]): void {
    if (records.length === 0) return
    this.#commit(records.map((before) => ({ key: before.key, before, after: undefined })))
    this.#emit({ type: 'store-renewed', keys: records.map(({ key }) => key) })
  }

  #commit(changes: readonly Change[], onDurable: () => void = () => {}): void {
    if (changes.length === 0) return this.#records.whenFlushed(onDurable)
    this.#view.onChanges(changes)
    this.#records.write(changes, () => {
      for (const { key, before, after } of changes) {
        if ([before, after].some((record) => record !== undefined && hasValue(record))) this.#watchers.onChange(key)
        if (after === undefined) this.#watchers.forget(key)
      }
      onDurable()
    })
    this.#conditions.look()
  }

  #onNews(from: PeerId, { turn, isMailed, records }: News): void {
    const news = records.filter((record) => !this.#records.holds(record))
    if (news.length === 0 && turn === 0) return
    const { refused } = this.#intake
    const changes = this.#intake.changesOf(from, news)
    const isWhole = this.#intake.refused === refused
    this.#commit(changes, () => {
      if (!isMailed) this.#herald.passOn(changes)
      if (turn !== 0 && isWhole) this.#outlet.send(from, { tag: STORE_TAGS.kept, turn })
    })
  }

  #onPortion(from: PeerId, portion: Portion): void {
    const changes = this.#intake.changesOf(from, portion.records)
    this.#commit(changes, () => this.#repair.onPortion(portion, changes))
  }

  #refuse(from: PeerId, key: string | undefined, reason: string): void {
    this.#emit({ type: 'store-refused', from, key, reason })
  }

  #emit(event: StoreEvent): void {
    this.#env.emit(event)
  }
}
