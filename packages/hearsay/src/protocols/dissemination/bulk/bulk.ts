import { toHex } from '../../../base/hex.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event, RuntimeEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Meetings, MembershipEvent, MetEvent } from '../../../core/ports.ts'
import { BULK_TAGS } from '../../../core/tags.ts'
import { ChunkHashes } from './chunk-hashes.ts'
import type { BulkEvent } from './events.ts'
import { decodeManifest, encodeManifest, type Manifest, type Sha256 } from './manifest.ts'
import type { BulkMessage, Have, Part } from './messages.ts'
import { type BulkOptions, bulkOptions } from './options.ts'
import type { PartSource, PartStore } from './part-store.ts'
import type { Partner } from './partner.ts'
import { Transfer } from './transfer.ts'
import { Uploads } from './uploads.ts'

const TIMER = { tell: 0, look: 1 } as const

/** What the layer counts, for metrics. */
export interface BulkCounters {
  partsSent: number
  partsReceived: number
  /** Parts that had come already, or that nobody had asked for. */
  unwanted: number
  /** Parts that were not what they should be. */
  bad: number
  /** Parts that did not come in time. */
  stalled: number
}

/**
 * Large payloads, as BitTorrent brings them (Cohen, "Incentives Build Robustness in BitTorrent", 2003): cut into parts,
 * each known by its hash, fetched from whoever has them, so that every node passes on what it has while it still
 * fetches, and each part comes once. Those who take part in a payload find one another by its id.
 */
export class Bulk implements Layer<BulkMessage> {
  readonly hears: readonly string[] = ['met', 'member-gone']
  readonly #env: Env<BulkMessage>
  readonly #meetings: Meetings
  readonly #sha256: Sha256
  readonly #options: BulkOptions
  readonly #transfers = new Map<string, Transfer>()
  /** Ids of payloads whose manifest is looked for. */
  readonly #sought = new Map<string, Uint8Array>()
  readonly #uploads: Uploads
  readonly #counters: BulkCounters = { partsSent: 0, partsReceived: 0, unwanted: 0, bad: 0, stalled: 0 }
  #isTelling = false
  #isLooking = false

  /** @throws OptionError */
  constructor(env: Env<BulkMessage>, meetings: Meetings, sha256: Sha256, options: Partial<BulkOptions> = {}) {
    this.#env = env
    this.#meetings = meetings
    this.#sha256 = sha256
    this.#options = bulkOptions(options)
    this.#uploads = new Uploads((to, { id }, part, bytes) => {
      this.#counters.partsSent++
      this.#send(to, { tag: BULK_TAGS.part, id, part, bytes })
    })
  }

  get counters(): Readonly<BulkCounters> {
    return this.#counters
  }

  /** Looks for the manifest of a payload until it is here, or {@link close}. */
  seek(id: Uint8Array): void {
    this.#sought.set(toHex(id), id)
    this.#meetings.look(id)
    this.#lookLater()
  }

  /**
   * Gives a payload that is here. Each may be offered or fetched once at a time.
   * @param hashes of all chunks
   * @throws RangeError if there are too many
   */
  offer(manifest: Manifest, hashes: Uint8Array, source: PartSource): void {
    const transfer = this.#begin(manifest, source, undefined, hashes)
    transfer.complete()
    this.#meetings.attend(transfer.id)
  }

  /** Fetches a payload, and gives what is here of it. @throws RangeError if there are too many */
  fetch(manifest: Manifest, store: PartStore): void {
    const transfer = this.#begin(manifest, store, store)
    this.#meetings.attend(transfer.id)
    this.#lookLater()
    if (transfer.hashes.isWhole) this.#resume(transfer) // there are none
  }

  /** Takes part no longer, and looks for it no longer. */
  close(key: string): void {
    this.#sought.delete(key)
    const transfer = this.#transfers.get(key)
    if (transfer === undefined) return
    this.#transfers.delete(key)
    this.#meetings.leave(transfer.id)
    for (const peer of transfer.partners.keys()) this.#sayBye(peer, transfer.id)
  }

  start(): void {}

  onMessage(from: PeerId, message: BulkMessage): void {
    if (!this.#meetings.includes(from)) return
    if (message.tag === BULK_TAGS.manifest) return this.#onManifest(message.bytes)
    const transfer = this.#transfers.get(toHex(message.id))
    if (message.tag === BULK_TAGS.bye) return transfer && this.#lose(transfer, from)
    if (transfer === undefined) return this.#sayBye(from, message.id)
    if (message.tag === BULK_TAGS.ask) {
      return this.#send(from, { tag: BULK_TAGS.manifest, bytes: encodeManifest(transfer.manifest) })
    }
    const partner = this.#partnerFor(transfer, from, message)
    if (partner === undefined) return this.#sayBye(from, message.id)
    if (message.tag === BULK_TAGS.want) return this.#uploads.add(from, transfer, message.parts)
    if (message.tag === BULK_TAGS.part) return this.#onPart(transfer, from, partner, message)
    if (message.tag === BULK_TAGS.got) for (const part of message.parts) partner.has.add(part)
    else this.#onHave(transfer, from, partner, message)
    this.#ask(transfer, from)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.tell) this.#tellNews()
    else this.#lookAround()
  }

  onEvent(event: Event): void {
    const fact = event as MetEvent | MembershipEvent | RuntimeEvent
    if (fact.type === 'met') this.#onMet(fact)
    else if (fact.type === 'undeliverable') this.#loseEverywhere(fact.to)
    else if (fact.type === 'member-gone') this.#loseEverywhere(fact.member.peer)
  }

  #begin(manifest: Manifest, source: PartSource, store?: PartStore, hashes?: Uint8Array): Transfer {
    const id = this.#sha256(encodeManifest(manifest))
    if (this.#transfers.size >= this.#options.maxTransfers) {
      throw new RangeError(`more than ${this.#options.maxTransfers} large payloads at a time`)
    }
    const transfer = new Transfer(id, manifest, new ChunkHashes(manifest, this.#sha256, hashes), source, store)
    this.#transfers.set(transfer.key, transfer)
    return transfer
  }

  /** Some who take part in a payload. */
  #onMet({ interest, peers }: MetEvent): void {
    const key = toHex(interest)
    if (this.#sought.has(key)) {
      for (const peer of peers.slice(0, MAX_ASKED)) this.#send(peer, { tag: BULK_TAGS.ask, id: interest })
    }
    const transfer = this.#transfers.get(key)
    if (transfer === undefined || transfer.have.isComplete) return
    const { partners, maxPartners } = this.#options
    const most = transfer.wanted === 0 ? maxPartners : partners // those that we have may have nothing for us
    for (const peer of peers) {
      if (transfer.partners.size >= most || transfer.partners.has(peer)) continue
      transfer.meet(peer)
      this.#tellAll(transfer, peer, true)
    }
  }

  #onManifest(bytes: Uint8Array): void {
    if (this.#sought.size === 0) return
    const key = toHex(this.#sha256(bytes))
    const manifest = this.#sought.has(key) ? decodeManifest(bytes) : undefined
    if (manifest === undefined) return
    this.#sought.delete(key)
    this.#emit({ type: 'bulk-found', key, manifest })
  }

  /** Who turns to us is a partner from now on, if there is room. */
  #partnerFor(transfer: Transfer, from: PeerId, message: BulkMessage): Partner | undefined {
    const partner = transfer.partners.get(from)
    if (message.tag !== BULK_TAGS.have || !message.isQuestion) return partner
    const hasRoom = partner !== undefined || transfer.partners.size < this.#options.maxPartners
    return hasRoom ? transfer.meet(from) : undefined
  }

  #onHave(transfer: Transfer, from: PeerId, { has }: Partner, { first, bits, isQuestion }: Have): void {
    has.addBits(first, bits)
    if (isQuestion) this.#tellAll(transfer, from, false)
  }

  #onPart(transfer: Transfer, from: PeerId, partner: Partner, { part, bytes }: Part): void {
    const verdict = transfer.receive(partner, part, bytes, this.#env.now())
    if (verdict !== 'good') {
      this.#counters[verdict]++
      return this.#ask(transfer, from)
    }
    partner.stalls = 0
    this.#counters.partsReceived++
    const wasHashed = transfer.hashes.isWhole
    transfer.keep(part, bytes, () => this.#isOpen(transfer) && this.#onKept(transfer, from))
    if (!wasHashed && transfer.hashes.isWhole) this.#resume(transfer)
  }

  /** A store may call back after the end of the transfer. */
  #isOpen(transfer: Transfer): boolean {
    return this.#transfers.get(transfer.key) === transfer
  }

  #onKept(transfer: Transfer, from: PeerId): void {
    if (transfer.have.isComplete) this.#onDone(transfer)
    else this.#ask(transfer, from)
    if (this.#isTelling) return
    this.#isTelling = true
    this.#env.setTimer(this.#options.tellAfterMs, TIMER.tell, 0)
  }

  /** All hashes are here: what lies here already can be told from what must be fetched. */
  #resume(transfer: Transfer): void {
    transfer.resume(() => {
      if (!this.#isOpen(transfer)) return
      for (const peer of transfer.partners.keys()) this.#tellAll(transfer, peer, false)
      if (transfer.have.isComplete) this.#onDone(transfer)
      else this.#askAll(transfer)
    })
  }

  /** Who has all too is needed no more, nor are we. */
  #onDone(transfer: Transfer): void {
    for (const [peer, { has }] of transfer.partners) {
      if (!has.isComplete) continue
      transfer.part(peer)
      this.#sayBye(peer, transfer.id)
    }
    this.#emit({ type: 'bulk-done', key: transfer.key })
  }

  #ask(transfer: Transfer, peer: PeerId): void {
    const partner = transfer.partners.get(peer)
    if (partner === undefined || partner.bad >= MAX_BAD) return
    const { window, maxWanted } = this.#options
    const room = Math.min(window - partner.asked.size, maxWanted - transfer.wanted)
    const parts = transfer.choose(partner, room, this.#env.now(), () => this.#env.random())
    if (parts.length > 0) this.#send(peer, { tag: BULK_TAGS.want, id: transfer.id, parts })
  }

  #askAll(transfer: Transfer): void {
    for (const peer of transfer.byPatience()) this.#ask(transfer, peer)
  }

  #tellAll(transfer: Transfer, peer: PeerId, isQuestion: boolean): void {
    for (const { first, bits } of transfer.have.pieces(PIECE_BYTES)) {
      this.#send(peer, { tag: BULK_TAGS.have, id: transfer.id, first, bits, isQuestion: isQuestion && first === 0 })
    }
  }

  #tellNews(): void {
    this.#isTelling = false
    for (const transfer of this.#transfers.values()) {
      const news = transfer.news.splice(0)
      for (let at = 0; at < news.length; at += MAX_GOT) {
        const got: BulkMessage = { tag: BULK_TAGS.got, id: transfer.id, parts: news.slice(at, at + MAX_GOT) }
        for (const [peer, { has }] of transfer.partners) if (!has.isComplete) this.#send(peer, got)
      }
    }
  }

  #lookLater(): void {
    if (this.#isLooking) return
    this.#isLooking = true
    this.#env.setTimer(this.#options.lookMs, TIMER.look, 0)
  }

  /** Asks elsewhere for what does not come, and looks for others where there is nobody to ask. */
  #lookAround(): void {
    this.#isLooking = false
    const fetching = [...this.#transfers.values()].filter((transfer) => !transfer.have.isComplete)
    if (fetching.length > 0 || this.#sought.size > 0) this.#lookLater()
    for (const transfer of fetching) {
      const hasStalled = this.#giveUpStalled(transfer)
      this.#askAll(transfer)
      if (transfer.isFetching && (hasStalled || transfer.wanted === 0)) this.#meetings.look(transfer.id)
    }
    for (const id of this.#sought.values()) this.#meetings.look(id)
  }

  #giveUpStalled(transfer: Transfer): boolean {
    const isStalled = (partner: Partner): boolean => partner.isStalled(this.#env.now(), this.#options.stallMs)
    const stalled = [...transfer.partners.values()].filter(isStalled)
    for (const partner of stalled) {
      partner.stalls++
      this.#counters.stalled += transfer.release(partner)
    }
    return stalled.length > 0
  }

  #lose(transfer: Transfer, peer: PeerId): void {
    this.#uploads.drop(peer, transfer)
    if (!transfer.partners.has(peer)) return
    transfer.part(peer)
    this.#askAll(transfer)
  }

  #loseEverywhere(peer: PeerId): void {
    for (const transfer of this.#transfers.values()) this.#lose(transfer, peer)
  }

  #sayBye(to: PeerId, id: Uint8Array): void {
    this.#send(to, { tag: BULK_TAGS.bye, id })
  }

  #send(to: PeerId, message: BulkMessage): void {
    this.#env.send(to, message, 'link')
  }

  #emit(event: BulkEvent): void {
    this.#env.emit(event)
  }
}

/** Of those who take part, so many are asked for the manifest at a time. */
const MAX_ASKED = 3
/** A partner that sent so many parts that were none is asked no more. */
const MAX_BAD = 3
/** Bytes of bits in one message. */
const PIECE_BYTES = 16_384
/** Parts in one piece of news. */
const MAX_GOT = 256
