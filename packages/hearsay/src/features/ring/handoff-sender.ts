import { errorMessage, HearsayError } from 'hearsay-common'
import { invariant } from '../../core/invariant.ts'
import { inBackground, invariantOf, type RingContext } from './context.ts'
import { BATCH_WAIT_MS, type KeyState, MAX_BATCH_KEYS, OUTCOMES, settledWithin } from './handoff.ts'
import type { Hold, Holds } from './holds.ts'
import type { KeyStates } from './key-states.ts'
import { Loans } from './loans.ts'
import { shardOf } from '../../core/placement.ts'
import { METHODS, writerFor } from './wire.ts'

const MAX_BATCH_BYTES = 1024 * 1024
/** The number of keys that a scan examines in one turn of the event loop. */
const KEYS_PER_STEP = 10_000
/** The minimum delay before a failed batch is retried. */
const MIN_BACKOFF_MS = 10
const MAX_BACKOFF_MS = 500

/** A batch of per-key states. One rpc call sends the whole batch. */
interface Batch {
  readonly states: KeyState[]
  bytes: number
  isSent: boolean
  readonly outcomes: Promise<Uint8Array>
}

/** The parts of a ring that a {@link HandoffSender} uses. */
interface SenderOwner {
  readonly states: KeyStates | undefined
  onProgress(): void
  /** Returns whether a shard's state may be outdated. Its keys are enqueued again once that is decided. */
  isInDoubt(shard: number): boolean
  /** Returns the time that work which keeps a key from moving has left, in milliseconds, if `handoffTimeoutMs` does not apply. */
  delayMs(): number | undefined
  onEvicted(key: string): void
}

/**
 * When this node stops owning keys, sends them to their new owners. Each owner has its own queue and gets one batch at
 * a time. A key with a large state or slow hooks is sent separately, so that it does not delay other keys.
 */
export class HandoffSender {
  readonly loans: Loans
  readonly #ring: RingContext
  readonly #holds: Holds
  readonly #owner: SenderOwner
  /** Maps each outgoing key to its shard. A key is outgoing until this node has handed it over to its new owner. */
  readonly #outgoing = new Map<string, number>()
  /** The number of outgoing keys in each shard. */
  readonly #keysByShard = new Map<number, number>()
  /**
   * Maps each key in transit to its recipient. Until the transfer ends, this node must not serve the key or install its
   * state. That applies even if the key is assigned back to this node.
   */
  readonly #sending = new Map<string, string>()
  readonly #queues = new Map<string, Set<string>>()
  readonly #cancelEvictions = new Map<string, () => void>()
  #isClosed = false

  constructor(ring: RingContext, owner: SenderOwner) {
    this.loans = new Loans(ring.host)
    this.#ring = ring
    this.#holds = ring.holds
    this.#owner = owner
  }

  /** The keys that remain to be handed over, with their shards. */
  get outgoing(): ReadonlyMap<string, number> {
    return this.#outgoing
  }

  /** The shards of the outgoing keys. */
  get shards(): number[] {
    return [...this.#keysByShard.keys()]
  }

  /** Whether any key that awaits handover is still in use or in transit. */
  get isBusy(): boolean {
    return (
      this.#sending.size > 0 ||
      [...this.#holds.keys()].some((key) => this.#outgoing.has(key) && this.#holds.evictable(key).length > 0)
    )
  }

  /** Whether this node is still handing off a key that it now owns again. */
  get isSendingOwnKey(): boolean {
    for (const key of this.#sending.keys()) if (this.#ring.ownership.isOwner(shardOf(key))) return true
    return false
  }

  isSending(key: string): boolean {
    return this.#sending.has(key)
  }

  /**
   * Admits a request for a key whose handoff is pending. Returns the request's hold on the key, or `undefined` if no
   * request can be admitted now. See {@link Loans}.
   */
  lend(key: string): Hold | undefined {
    const { ownership, hooks } = this.#ring
    const isLent = this.loans.isOpen(key) && ownership.isInTerm && !hooks.isWriting(key) && !this.#holds.isCutOff(key)
    return isLent && this.#holds.has(key) ? this.#holds.add(key) : undefined
  }

  /** Finds the keys that now belong to other members. Yields regularly, and rethrows errors from the `keys` hook. */
  *scan(): Generator<void, void> {
    const { ownership } = this.#ring
    let count = 0
    for (const queue of this.#queues.values()) queue.clear()
    for (const key of [...(this.#owner.states?.keys() ?? []), ...this.#holds.keys()]) {
      if (++count % KEYS_PER_STEP === 0) yield
      const untyped: unknown = key // a Map from JavaScript may have other keys, which fail later with a warning
      const shard = shardOf(String(untyped))
      if (ownership.isOwner(shard) || this.#outgoing.has(key)) continue
      this.#outgoing.set(key, shard)
      this.#countKeys(shard, 1)
    }
    for (const key of this.#outgoing.keys()) {
      if (++count % KEYS_PER_STEP === 0) yield
      this.enqueue(key)
    }
  }

  /** Starts or continues the handoff of `key`, if the key has to move to another member. */
  enqueue(key: string): void {
    const { ownership } = this.#ring
    const { states } = this.#owner
    const shard = this.#outgoing.get(key)
    if (shard === undefined || this.#sending.has(key) || this.#isClosed) return
    if (ownership.isOwner(shard)) return this.#finish(key)
    if (this.#holds.has(key)) return this.#scheduleEviction(key)
    if (states === undefined) return this.#finish(key)
    const owner = ownership.placement.owner(shard)?.name
    if (owner === undefined || this.#owner.isInDoubt(shard)) return this.#owner.onProgress()
    const queue = this.#queues.get(owner)
    if (queue === undefined) inBackground(this.#drain(owner, new Set([key]), states))
    else queue.add(key)
  }

  close(): void {
    this.#isClosed = true
    this.loans.endAll()
    for (const queue of this.#queues.values()) queue.clear()
    for (const cancel of this.#cancelEvictions.values()) cancel()
  }

  /** @param isScanned - Whether a scan has ended since the owners last changed. */
  checkInvariants(isScanned: boolean): void {
    const counts = new Map<number, number>()
    for (const shard of this.#outgoing.values()) counts.set(shard, (counts.get(shard) ?? 0) + 1)
    const isCounted = [...counts].every(([shard, count]) => this.#keysByShard.get(shard) === count)
    invariant(isCounted && counts.size === this.#keysByShard.size, 'the held shards are those of the outgoing keys')
    for (const key of this.#sending.keys()) invariant(this.#outgoing.has(key), 'a key in transit is outgoing')
    for (const key of this.#holds.keys()) {
      if (this.#holds.evictable(key).length === 0) continue
      invariant(!this.#sending.has(key), 'no work runs on a key in transit')
      if (!isScanned || this.#ring.ownership.isOwner(shardOf(key))) continue
      invariant(this.#outgoing.has(key), "work on another member's key is reported to that member")
      invariant(this.#cancelEvictions.has(key), 'work that keeps a key from moving has a deadline')
    }
  }

  #countKeys(shard: number, change: number): void {
    const count = (this.#keysByShard.get(shard) ?? 0) + change
    invariantOf(this.#ring, count >= 0, 'the number of outgoing keys in a shard is never negative')
    if (count > 0) this.#keysByShard.set(shard, count)
    else this.#keysByShard.delete(shard)
  }

  #finish(key: string): void {
    const shard = this.#outgoing.get(key)
    invariantOf(this.#ring, shard !== undefined && !this.#sending.has(key), 'a handoff ends once, after its transfer')
    this.#countKeys(shard, -1)
    this.#outgoing.delete(key)
    this.loans.end(key)
    this.#cancelEvictions.get(key)?.()
    this.#cancelEvictions.delete(key)
    this.#owner.onProgress()
  }

  /** Sets a deadline for the requests that are using a key, so that a slow request cannot stall the handoff. */
  #scheduleEviction(key: string, mayLend = true): void {
    const { host, settings, warn } = this.#ring
    if (this.#cancelEvictions.has(key)) return
    const usualMs = settings.handoffTimeoutMs / (settings.state === undefined ? 1 : 2) // state needs time to travel
    const specialMs = this.#owner.delayMs()
    const delayMs = specialMs ?? usualMs
    const option = specialMs === undefined ? 'handoffTimeoutMs' : "the shutdown's timeoutMs"
    const holds = this.#holds.evictable(key)
    const evict = (): void => {
      const message = `key "${key}" had to move, but was still in use after ${delayMs} ms: finish sooner, or raise ${option}`
      const late = this.#holds.evictable(key).filter((hold) => holds.includes(hold))
      if (late.length > 0) {
        warn('ERR_HANDOFF_TIMEOUT', message)
        this.#owner.onEvicted(key)
        this.#holds.evict(key, new HearsayError('ERR_TIMEOUT', message), late)
      }
      this.#cancelEvictions.delete(key)
      if (this.#holds.has(key) && this.#outgoing.has(key)) this.#scheduleEviction(key, false)
    }
    if (mayLend) this.loans.start(key, delayMs)
    this.#cancelEvictions.set(key, host.schedule(delayMs, evict))
  }

  async #drain(owner: string, queue: Set<string>, states: KeyStates): Promise<void> {
    const { host } = this.#ring
    this.#queues.set(owner, queue)
    let backoffMs = 0
    do {
      await new Promise<void>((resolve) => host.schedule(backoffMs, resolve))
      const isAccepted = await this.#sendBatch(owner, queue, states)
      backoffMs = isAccepted ? 0 : Math.min(Math.max(2 * backoffMs, MIN_BACKOFF_MS), MAX_BACKOFF_MS)
    } while (queue.size > 0 || backoffMs > 0)
    this.#queues.delete(owner)
  }

  /**
   * Sends one batch of keys to `owner`. Returns false if the owner refused a key. Also returns false if too many keys
   * are already in transit to the owner.
   */
  async #sendBatch(owner: string, queue: Set<string>, states: KeyStates): Promise<boolean> {
    const { host, ownership } = this.#ring
    const room = MAX_BATCH_KEYS - [...this.#sending.values()].filter((recipient) => recipient === owner).length
    invariantOf(this.#ring, room >= 0, 'at most one batch of keys is in transit to a member')
    if (room === 0 && queue.size > 0) return false
    let resolveOutcomes: (outcomes: Promise<Uint8Array>) => void = () => {}
    const outcomes = new Promise<Uint8Array>((resolve) => (resolveOutcomes = resolve))
    const batch: Batch = { states: [], bytes: 0, isSent: false, outcomes }
    const reads: Promise<unknown>[] = []
    for (const key of queue) {
      if (reads.length === room) break
      queue.delete(key)
      const shard = this.#outgoing.get(key)
      if (shard === undefined || this.#sending.has(key)) continue
      if (this.#holds.has(key) || ownership.placement.owner(shard)?.name !== owner || this.#owner.isInDoubt(shard)) {
        this.enqueue(key)
        continue
      }
      this.#sending.set(key, owner)
      const read = this.#ring.hooks.call(() => states.outgoing(key))
      inBackground(this.#move(key, read, owner, batch, states))
      reads.push(read)
    }
    await settledWithin(host, BATCH_WAIT_MS, reads)
    batch.isSent = true
    resolveOutcomes(this.#send(owner, batch.states))
    return !(await outcomes).includes(OUTCOMES.refused)
  }

  async #move(key: string, read: Promise<unknown>, owner: string, batch: Batch, states: KeyStates): Promise<void> {
    const { host, counters, warn } = this.#ring
    let outcome: number | undefined = OUTCOMES.installed
    try {
      const entry = (await read) as KeyState | undefined
      if (entry !== undefined) {
        outcome = await this.#addTo(batch, entry)
        if (outcome === OUTCOMES.pending) [outcome] = await this.#send(owner, [entry])
      }
      if (this.#isClosed) return // the key was reported as unconfirmed, and a reopened ring may be using its state
      if (outcome === OUTCOMES.installed) {
        await this.#ring.hooks.write(key, () => states.remove(key))
        if (entry !== undefined) counters.keysSent++
      }
    } catch (error) {
      outcome = OUTCOMES.failed
      warn('ERR_HANDOFF_FAILED', `cannot move the state of key "${key}", and will try again: ${errorMessage(error)}`)
    }
    this.#sending.delete(key)
    if (outcome === OUTCOMES.installed) return this.#finish(key)
    this.#owner.onProgress()
    const isPaced = outcome === OUTCOMES.refused && (await batch.outcomes).includes(OUTCOMES.refused)
    if (isPaced)
      this.enqueue(key) // its queue backs off
    else host.schedule(MAX_BACKOFF_MS, () => this.enqueue(key))
  }

  async #addTo(batch: Batch, entry: KeyState): Promise<number | undefined> {
    const bytes = entry.key.length + entry.bytes.length
    if (batch.isSent || batch.bytes + bytes > MAX_BATCH_BYTES) return OUTCOMES.pending
    batch.bytes += bytes
    const index = batch.states.push(entry) - 1
    return (await batch.outcomes)[index]
  }

  /**
   * Sends key states to the keys' owner, and returns one outcome per state. If the call fails, all states count as
   * refused.
   */
  async #send(owner: string, states: readonly KeyState[]): Promise<Uint8Array> {
    const { settings, call } = this.#ring
    const refused = new Uint8Array(states.length).fill(OUTCOMES.refused)
    if (states.length === 0 || this.#isClosed) return refused
    const writer = writerFor(settings.name)
    writer.integer(states.length)
    for (const { key, bytes, ageMs } of states) {
      writer.text(key)
      writer.bytes(bytes)
      writer.integer(Math.ceil(ageMs ?? -1) + 1)
    }
    const options = { timeoutMs: settings.handoffTimeoutMs }
    const outcomes = await call(owner, METHODS.handoff, writer.toBytes(), options).catch(() => refused)
    return outcomes.length === states.length ? outcomes : refused
  }
}
