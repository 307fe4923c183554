import { below } from '../../../base/rng.ts'
import { toHex } from '../../../base/hex.ts'
import type { PeerId } from '../../../core/env.ts'
import type { ChunkHashes } from './chunk-hashes.ts'
import { chunksOf, type Manifest, partsOf } from './manifest.ts'
import { PartSet } from './part-set.ts'
import type { PartSource, PartStore } from './part-store.ts'
import { Partner } from './partner.ts'

/** What a part is that has come: to be kept; of no use, since it is here or cannot be judged; not what it should be. */
export type Verdict = 'good' | 'unwanted' | 'bad'

/** One large payload at one node: what it has of it, what others have, and what was asked for. */
export class Transfer {
  readonly id: Uint8Array
  readonly key: string
  readonly manifest: Manifest
  readonly hashes: ChunkHashes
  /** Parts that are here and kept. */
  readonly have: PartSet
  readonly partners: Map<PeerId, Partner> = new Map()
  /** Parts that came since others were told. */
  news: number[] = []
  readonly #source: PartSource
  /** None if all was here from the beginning. */
  readonly #store: PartStore | undefined
  /** Parts that need not be asked for: they are here, being kept, or were asked for. */
  readonly #taken: PartSet
  /** Parts that are being kept. */
  readonly #keeping = new Set<number>()
  #isResumed = false

  constructor(id: Uint8Array, manifest: Manifest, hashes: ChunkHashes, source: PartSource, store?: PartStore) {
    this.id = id
    this.key = toHex(id)
    this.manifest = manifest
    this.hashes = hashes
    this.#source = source
    this.#store = store
    this.have = new PartSet(partsOf(manifest))
    this.#taken = new PartSet(partsOf(manifest))
  }

  /** Parts that were asked for and are not kept yet. */
  get wanted(): number {
    return this.#taken.count - this.have.count
  }

  /** Whether there is something to ask for, if somebody has it. */
  get isFetching(): boolean {
    return !this.have.isComplete && (this.#isResumed || !this.hashes.isWhole)
  }

  /** A peer turns to us, or we to it: what was between us is forgotten. */
  meet(peer: PeerId): Partner {
    this.part(peer)
    const partner = new Partner(partsOf(this.manifest))
    this.partners.set(peer, partner)
    return partner
  }

  /** A peer takes part no longer. */
  part(peer: PeerId): void {
    const partner = this.partners.get(peer)
    if (partner !== undefined) this.release(partner)
    this.partners.delete(peer)
  }

  /** The hashes are here: finds what lies here already, after which the rest may be fetched. */
  resume(done: () => void): void {
    this.#store?.check(this.hashes.all, (chunks) => {
      for (const chunk of chunks) this.#add(chunk)
      this.#isResumed = true
      done()
    })
  }

  /** All of it is here. */
  complete(): void {
    for (let part = 0; part < partsOf(this.manifest); part++) this.#add(part)
  }

  /** A part has come. If it is good, it is to be kept. */
  receive(partner: Partner, part: number, bytes: Uint8Array, now: number): Verdict {
    const wasAsked = partner.receive(part, now)
    if (!this.isFetching || this.have.has(part) || this.#keeping.has(part)) return 'unwanted'
    const isGood = this.hashes.judge(part, bytes)
    if (isGood === undefined) return 'unwanted'
    if (!isGood && wasAsked) this.#taken.delete(part)
    if (!isGood) partner.bad++
    return isGood ? 'good' : 'bad'
  }

  /** Keeps a good part. @param done is called when it can be given to others */
  keep(part: number, bytes: Uint8Array, done: () => void): void {
    this.#taken.add(part)
    this.#keeping.add(part)
    const onKept = (): void => {
      this.#keeping.delete(part)
      this.#add(part)
      this.news.push(part)
      done()
    }
    if (part < chunksOf(this.manifest)) return this.#store?.write(part, bytes, onKept)
    this.hashes.addPage(part, bytes)
    onKept()
  }

  /** Reads a part that is here, for a peer. */
  read(part: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void {
    if (part < chunksOf(this.manifest)) this.#source.read(part, to, done)
    else done(this.hashes.page(part))
  }

  /**
   * What to ask a partner for: pages first, then chunks, from a random place on, so that each node gets other parts from
   * who has all, and they get them from each other.
   */
  choose(partner: Partner, most: number, now: number, random: () => number): number[] {
    const chosen: number[] = []
    while (this.isFetching && chosen.length < most) {
      const part = this.#nextOf(partner.has, random)
      if (part === undefined) break
      this.#taken.add(part)
      partner.ask(part, now)
      chosen.push(part)
    }
    return chosen
  }

  /** What a partner was asked for may be asked for elsewhere. @returns how many parts */
  release(partner: Partner): number {
    const released = partner.asked.size
    for (const part of partner.asked) {
      if (!this.have.has(part) && !this.#keeping.has(part)) this.#taken.delete(part)
    }
    partner.asked.clear()
    return released
  }

  /** Its partners, those that have let us wait last. */
  byPatience(): PeerId[] {
    return [...this.partners].sort(([, a], [, b]) => a.stalls - b.stalls).map(([peer]) => peer)
  }

  #nextOf(has: PartSet, random: () => number): number | undefined {
    const chunks = chunksOf(this.manifest)
    if (!this.hashes.isWhole) return this.#taken.firstLacking(has, chunks, partsOf(this.manifest))
    const start = below(random, chunks)
    return this.#taken.firstLacking(has, start, chunks) ?? this.#taken.firstLacking(has, 0, start)
  }

  #add(part: number): void {
    this.#taken.add(part)
    this.have.add(part)
  }
}
