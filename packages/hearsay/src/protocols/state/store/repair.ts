import type { Env, PeerId } from '../../../core/env.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { AutoAsker } from '../reconcile/auto/auto.ts'
import { ReconcileError } from '../reconcile/reconcile-error.ts'
import { Reconciler } from '../reconcile/reconciler.ts'
import { Answerers, nameOfSecret, type Secrets } from './answerers.ts'
import type { Divergence, Fetched, StoreComparison, CopyDifference } from './comparison.ts'
import { Differences, MAX_NAMED } from './differences.ts'
import { Divergences } from './divergences.ts'
import type { Copies } from './copies.ts'
import type { Answer, Ask, Portion, StoreMessage, Want } from './messages.ts'
import type { Outlet } from './outlet.ts'
import type { Change, Records } from './records.ts'
import type { Sealed } from './record.ts'

/**
 * A request without an answer is sent again after this time, and so often. Our choice: who says nothing for two seconds is
 * dead. Who has answered before may be busy: each time it gets twice as long.
 */
const RETRY_MS = 500
const MAX_TRIES = 4
/** Where peers are slow to answer, it is twice what the last one took, up to this. */
const MAX_RETRY_MS = 4 * RETRY_MS
/** Who has sent something since is waited for so much longer: what is large may be on its way. */
const LARGE_PATIENCE = 4
/** Records that are asked for at a time: 128 KiB of ids. */
const MAX_WANTED = 4096
/** Of so many records that only this node has it looks how old they are. */
const FEW = 256
/** How often it is written down that there was contact. */
const NOTE_MS = 60_000

/** What {@link Repair} needs of the layer that it is part of. */
export interface RepairHost {
  readonly records: Records
  readonly outlet: Outlet
  /** Who waits until others have what was written here. */
  readonly copies: Copies
  /** The kind of timer after which {@link Repair.onTimer} is to be called. */
  readonly timer: number
  readonly dormantMs: number
  readonly wallMs: () => number
  /** The latest time that others may name now, ms since 1970. */
  readonly latestMs: () => number
  /** Others may have deleted these meanwhile, and forgotten it. */
  readonly onForgotten: (records: readonly Sealed[]) => void
  /** A peer said what cannot be. */
  readonly onNonsense: (from: PeerId, reason: string) => void
}

/** Somebody wants to know how a peer's copy differs. */
interface Inquiry {
  readonly peer: PeerId
  /** Given nothing if the peer does not answer. */
  readonly tell: (difference: CopyDifference | undefined) => void
}

/** An exchange that this node has begun. */
interface Exchange {
  readonly peer: PeerId
  /** Names the secret by which it compares. */
  readonly secret: number
  readonly reconciler: Reconciler
  readonly beganMs: number
  readonly number: number
  request: Ask | Want
  /** How often it was sent since something has come; below 0 if that was after it was sent last. */
  tries: number
  /** Whether another one is to follow at once. */
  isOutdated: boolean
  /** When the request was sent for the first time. */
  sentAt: number
  /** Portions of the request that have come, by their numbers. */
  came: Set<number>
  /** How many there are, once the last one has come. */
  portions: number | undefined
  /** Ids of records that are still to be asked for. */
  missing: Uint8Array[]
  /** Records that were missing in the beginning, here and there. */
  found: Pick<StoreComparison, 'missingHere' | 'missingThere'>
  /** Until when the peer has all that was written here. */
  sharedUntilMs: number
  readonly inquiry: Inquiry | undefined
  readonly differences: Differences
}

/**
 * Anti-entropy (Demers et al. 1987, section 1.3), by pulling: this node finds out what a random peer has that is missing
 * here, and fetches it. The peer does the same in its turn, so nothing is sent twice.
 */
export class Repair {
  readonly #env: Env<StoreMessage>
  readonly #sampler: PeerSampler
  readonly #host: RepairHost
  readonly #answerers: Answerers
  #exchange: Exchange | undefined
  #last: StoreComparison | undefined
  #retryMs = RETRY_MS
  #fetched: Fetched = { records: 0, bytes: 0, movedBytes: 0 }
  readonly #divergences = new Divergences()
  readonly #inquiries: Inquiry[] = []

  /**
   * @param secrets 16 bytes each: the first one is used to ask, all to answer. @throws RangeError for another length
   */
  constructor(env: Env<StoreMessage>, sampler: PeerSampler, secrets: Secrets, host: RepairHost) {
    this.#env = env
    this.#sampler = sampler
    this.#host = host
    this.#answerers = new Answerers(host.records.set, secrets)
  }

  /** Other secrets count from now on. What is under way by one that is gone begins anew. */
  renew(secrets: Secrets): void {
    this.#answerers.renew(secrets)
    const exchange = this.#exchange
    if (exchange === undefined || this.#answerers.by(exchange.secret) !== undefined) return
    this.#exchange = undefined
    this.#beginWith(exchange.peer, exchange.inquiry)
  }

  /** The last comparison that came to its end. */
  get last(): StoreComparison | undefined {
    return this.#last
  }

  get divergences(): readonly Divergence[] {
    return this.#divergences.all
  }

  /** What came of all comparisons so far. */
  get fetched(): Fetched {
    return this.#fetched
  }

  /** Compares with a peer before any random one gets its turn, and tells in which keys the copies differed. */
  inquire(peer: PeerId, tell: Inquiry['tell']): void {
    this.#inquiries.push({ peer, tell })
    this.begin()
  }

  /**
   * Compares now. What is under way may have begun before something that is to be heard of: it goes on, since much may be on
   * its way, but does not count, and the next one follows at once.
   */
  beginAnew(): void {
    if (this.#exchange === undefined) this.begin()
    else this.#exchange.isOutdated = true
  }

  /** Compares with who is to be asked next, or with a random peer, unless an exchange is under way. */
  begin(): void {
    if (this.#exchange !== undefined) return
    const inquiry = this.#inquiries.shift()
    this.#beginWith(inquiry?.peer ?? this.#sampler.sample(1)[0], inquiry)
  }

  #beginWith(peer: PeerId | undefined, inquiry?: Inquiry): void {
    if (peer === undefined || this.#exchange !== undefined) return
    const coded = this.#answerers.asking
    const secret = nameOfSecret(coded.key)
    const reconciler = new Reconciler(new AutoAsker(coded))
    const request = this.#ask(secret, reconciler.begin())
    const [beganMs, number] = [this.#host.wallMs(), this.#host.copies.begin()]
    const found = { missingHere: 0, missingThere: 0 }
    const nothing = { came: new Set<number>(), portions: undefined, missing: [], sharedUntilMs: 0 }
    const status = { tries: 0, sentAt: 0, isOutdated: false }
    const differences = new Differences()
    this.#exchange = {
      peer,
      secret,
      reconciler,
      beganMs,
      number,
      request,
      found,
      ...status,
      ...nothing,
      inquiry,
      differences,
    }
    this.#send(this.#exchange)
  }

  /** Something has come from a peer, perhaps a part of what is asked for, or what is not durable yet: it is waited for. */
  onSign(from: PeerId): void {
    if (this.#exchange?.peer !== from) return
    const tookMs = this.#env.now() - this.#exchange.sentAt
    if (this.#exchange.tries >= 0) this.#retryMs = Math.min(MAX_RETRY_MS, Math.max(RETRY_MS, 2 * tookMs))
    this.#exchange.tries = -1
  }

  /** @param turn names the request that may have been lost */
  onTimer(turn: number): void {
    const exchange = this.#current(turn)
    if (exchange === undefined) return
    const { request } = exchange
    if (++exchange.tries === 0) this.#wait(request, LARGE_PATIENCE)
    else if (exchange.tries >= MAX_TRIES) this.#end()
    else if (request.tag === STORE_TAGS.want) this.#want(exchange, this.#missingOf(request.ids))
    else this.#send(exchange)
  }

  onAsk(from: PeerId, { turn, heardUntilMs, secret, body }: Ask): void {
    const answerer = this.#answerers.by(secret)
    if (answerer === undefined) return this.#host.onNonsense(from, 'it compares by another secret than this node')
    if (!this.#isPossible(from, heardUntilMs)) return
    if (this.#isStaleBeside(heardUntilMs)) return this.#beginWith(from) // what is old here may be deleted there
    this.#guard(from, () => {
      const answer = answerer.answer(body)
      this.#host.outlet.send(from, { tag: STORE_TAGS.answer, turn, heardUntilMs: this.#heardUntilMs, body: answer })
    })
  }

  onAnswer(from: PeerId, answer: Answer): void {
    const { turn, heardUntilMs, body } = answer
    this.#count(this.#env.sizeOf(answer))
    const exchange = this.#current(turn)
    if (exchange === undefined || exchange.request.tag !== STORE_TAGS.ask) return
    if (!this.#isPossible(from, heardUntilMs)) return this.#end()
    this.#guard(from, () => {
      const next = exchange.reconciler.receive(body)
      if (next === undefined) this.#settle(exchange, heardUntilMs)
      else {
        exchange.request = this.#ask(exchange.secret, next)
        exchange.tries = 0
        this.#send(exchange)
      }
    })
  }

  /** Records have come that were asked for; the layer has taken them. @param changes what was new of them */
  onPortion(portion: Portion, changes: readonly Change[]): void {
    const { turn, records, number, isLast } = portion
    this.#count(this.#env.sizeOf(portion), changes)
    const exchange = this.#current(turn)
    if (exchange === undefined || exchange.request.tag !== STORE_TAGS.want) return
    if (exchange.inquiry !== undefined) for (const record of records) exchange.differences.add('there', record)
    exchange.came.add(number)
    if (isLast) exchange.portions = number + 1
    if (exchange.came.size === exchange.portions) this.#fetch(exchange)
  }

  /** Never a time to come, which others would refuse. */
  get #heardUntilMs(): number {
    return Math.min(this.#host.wallMs(), this.#host.records.contact.heardUntilMs)
  }

  #current(turn: number): Exchange | undefined {
    return this.#exchange?.request.turn === turn ? this.#exchange : undefined
  }

  /** The difference is known. */
  #settle(exchange: Exchange, theirsMs: number): void {
    const { have, need } = exchange.reconciler.difference
    if (exchange.inquiry !== undefined) this.#nameOwn(have, exchange.differences)
    if (this.#host.copies.isAwaited) this.#tellCopies(exchange, have)
    const kept = this.#isStaleBeside(theirsMs) ? this.#forgetOld(have) : have
    exchange.sharedUntilMs = this.#sharedUntil(exchange.beganMs, kept)
    exchange.found = { missingHere: need.length, missingThere: have.length }
    exchange.missing = this.#missingOf(need)
    this.#fetch(exchange)
  }

  #fetch(exchange: Exchange): void {
    const ids = exchange.missing.splice(0, MAX_WANTED)
    exchange.tries = 0
    if (ids.length > 0) return this.#want(exchange, ids)
    this.#note(exchange)
    const found = { peer: exchange.peer, beganMs: exchange.beganMs, ...exchange.found }
    if (!exchange.isOutdated) this.#last = found
    this.#divergences.note(found)
    this.#end({ ...found, keys: exchange.differences.all })
  }

  #tellCopies({ peer, number }: Exchange, have: readonly Uint8Array[]): void {
    const { copies, records } = this.#host
    copies.compared(peer, number, new Set(have.flatMap((id) => records.keyOf(id) ?? [])))
  }

  #nameOwn(ids: readonly Uint8Array[], differences: Differences): void {
    for (const id of ids.slice(0, MAX_NAMED)) {
      const record = this.#host.records.bytesById(id)
      if (record !== undefined) differences.add('here', record)
    }
  }

  /** Of much that is sent at once part may be lost. What has come is not asked for again. */
  #missingOf(ids: readonly Uint8Array[]): Uint8Array[] {
    return ids.filter((id) => !this.#host.records.set.has({ time: 0, id }))
  }

  /** There was contact, after which both have all that either had. */
  #note({ beganMs, sharedUntilMs }: Exchange): void {
    const { records } = this.#host
    const { contact } = records
    const sinceMs = beganMs - contact.heardUntilMs
    if (sinceMs >= 0 && sinceMs < NOTE_MS) return // below 0 a clock was ahead, and the note is wrong
    const shared = Math.min(beganMs, Math.max(contact.sharedUntilMs, sharedUntilMs))
    records.contact = { heardUntilMs: beganMs, sharedUntilMs: shared }
  }

  /** @param difference undefined if it could not be found */
  #end(difference?: CopyDifference): void {
    const exchange = this.#exchange
    this.#exchange = undefined
    exchange?.inquiry?.tell(difference)
    if (exchange?.isOutdated === true || this.#inquiries.length > 0) this.begin()
  }

  #ask(secret: number, body: Uint8Array): Ask {
    return { tag: STORE_TAGS.ask, turn: this.#env.random(), heardUntilMs: this.#heardUntilMs, secret, body }
  }

  #want(exchange: Exchange, ids: readonly Uint8Array[]): void {
    exchange.request = { tag: STORE_TAGS.want, turn: this.#env.random(), ids }
    exchange.came = new Set()
    exchange.portions = undefined
    this.#send(exchange)
  }

  #send(exchange: Exchange): void {
    const { peer, request, tries } = exchange
    if (tries === 0) exchange.sentAt = this.#env.now()
    this.#count(this.#host.outlet.send(peer, request))
    this.#wait(request, request.tag === STORE_TAGS.want ? 1 << tries : 1)
  }

  #count(movedBytes: number, changes: readonly Change[] = []): void {
    const { records, bytes, movedBytes: before } = this.#fetched
    const more = changes.reduce((sum, { after }) => sum + (after?.bytes.length ?? 0), 0)
    this.#fetched = { records: records + changes.length, bytes: bytes + more, movedBytes: before + movedBytes }
  }

  #wait({ turn }: Ask | Want, patience: number): void {
    this.#env.setTimer(this.#retryMs * patience, this.#host.timer, turn)
  }

  /** Whether others have gone on for so long without this node that they may have forgotten what they deleted. */
  #isStaleBeside(theirsMs: number): boolean {
    return theirsMs - this.#host.records.contact.heardUntilMs > this.#host.dormantMs
  }

  /** What others had when this node went away, and have no more, is deleted. @returns what is new since */
  #forgetOld(have: readonly Uint8Array[]): Uint8Array[] {
    const { records, onForgotten } = this.#host
    const { sharedUntilMs } = records.contact
    const isOld = (id: Uint8Array): boolean => writtenMs(records.byId(id)) <= sharedUntilMs
    const rest = have.filter((id) => !isOld(id))
    onForgotten(have.filter(isOld).flatMap((id) => records.byId(id) ?? []))
    return rest
  }

  #sharedUntil(beganMs: number, have: readonly Uint8Array[]): number {
    if (have.length > FEW) return 0
    return Math.min(beganMs, ...have.map((id) => writtenMs(this.#host.records.byId(id)) - 1))
  }

  #isPossible(from: PeerId, heardUntilMs: number): boolean {
    const aheadMs = heardUntilMs - this.#host.latestMs()
    if (aheadMs > 0) this.#host.onNonsense(from, `it names a time ${aheadMs} ms later than any that is taken`)
    return aheadMs <= 0
  }

  /** Ends an exchange in which somebody says what cannot be; the next one is with another peer. */
  #guard(from: PeerId, handle: () => void): void {
    try {
      handle()
    } catch (error) {
      if (!(error instanceof DecodeError || error instanceof ReconcileError)) throw error
      this.#host.onNonsense(from, error.message)
      if (this.#exchange?.peer === from) this.#end()
    }
  }
}

function writtenMs(record: Sealed | undefined): number {
  return record?.versions[0]?.stamp.wallMs ?? Number.POSITIVE_INFINITY
}
