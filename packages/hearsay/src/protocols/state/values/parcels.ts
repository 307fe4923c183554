import { uint48 } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LetterPart, MoreOfLetter } from './messages.ts'

/** Timers of {@link Parcels}. */
export const PARCEL_TIMERS = { again: 2, forget: 3 } as const

/** Bytes of one letter. What is larger belongs into a store, which does not send a value as a whole. Our choice. */
export const MAX_LETTER_BYTES: number = 8 * 1024 * 1024
/** Bytes of a part: with what is added to it, it fits into one packet of a link. */
const PART_BYTES = 49_152
/** Letters of several parts that are on their way at a time, in each direction. */
const MAX_LETTERS = 8
/** A part that does not come is asked for again. */
const AGAIN_MS = 1000
const MAX_TRIES = 5
/** Whoever has not asked for the next part for so long has given up. */
const IDLE_MS = (MAX_TRIES + 1) * AGAIN_MS
/** Time enough for all parts, each of which takes a round trip. */
const FORGET_MS = 120_000

/** What the messages of a layer are called that carry letters. */
interface ParcelTags {
  readonly part: number
  readonly more: number
}

/** A letter of which others may ask for parts. */
interface Going {
  readonly letter: Uint8Array
  askedAt: number
}

/** A letter of which parts are missing. */
interface Coming {
  readonly from: PeerId
  readonly parts: Uint8Array[]
  length: number
  tries: number
}

/**
 * Letters that may be too long for one message. Whoever has read a part asks for the next, so that no link is flooded and
 * nobody makes room for what does not come. If too many are on their way, those go on, and a new one is lost.
 */
export class Parcels<Tags extends ParcelTags> {
  readonly #env: Env<LetterPart<Tags['part']> | MoreOfLetter<Tags['more']>>
  readonly #tags: Tags
  readonly #going = new Map<number, Going>()
  readonly #coming = new Map<number, Coming>()

  constructor(env: Env<LetterPart<Tags['part']> | MoreOfLetter<Tags['more']>>, tags: Tags) {
    this.#env = env
    this.#tags = tags
  }

  /** @param letter of at most {@link MAX_LETTER_BYTES} */
  send(to: PeerId, letter: Uint8Array): void {
    const id = uint48(() => this.#env.random())
    if (letter.length > PART_BYTES) {
      if (!this.#hasRoom()) return
      this.#going.set(id, { letter, askedAt: this.#env.now() })
      this.#env.setTimer(FORGET_MS, PARCEL_TIMERS.forget, id)
    }
    this.#sendPart(to, id, 0, letter)
  }

  /** A part has come. @returns the whole letter, if it was the last one */
  take(from: PeerId, { id, size, at, bytes }: LetterPart<Tags['part']>): Uint8Array | undefined {
    if (size > MAX_LETTER_BYTES || bytes.length !== Math.min(PART_BYTES, size - at)) return undefined
    if (bytes.length === size) return bytes
    const coming = this.#coming.get(id) ?? (at === 0 ? this.#begin(from, id) : undefined)
    if (coming === undefined || at !== coming.length) return undefined // it came twice
    coming.parts.push(bytes)
    coming.length += bytes.length
    coming.tries = 0
    if (coming.length < size) return this.#askForMore(id, coming)
    this.#coming.delete(id)
    return joined(coming)
  }

  /** The last part may be asked for again: who was sent it is idle, and gives way to others. */
  onMore(from: PeerId, { id, at }: MoreOfLetter<Tags['more']>): void {
    const going = this.#going.get(id)
    if (going === undefined || at >= going.letter.length) return
    const isLast = going.letter.length - at <= PART_BYTES
    going.askedAt = isLast ? Number.NEGATIVE_INFINITY : this.#env.now()
    this.#sendPart(from, id, at, going.letter)
  }

  onTimer(kind: number, id: number): void {
    if (kind === PARCEL_TIMERS.forget) this.#going.delete(id)
    else this.#askAgain(id)
  }

  #hasRoom(): boolean {
    const now = this.#env.now()
    for (const [id, { askedAt }] of this.#going) {
      if (this.#going.size < MAX_LETTERS) break
      if (now - askedAt > IDLE_MS) this.#going.delete(id)
    }
    return this.#going.size < MAX_LETTERS
  }

  #begin(from: PeerId, id: number): Coming | undefined {
    if (this.#coming.size >= MAX_LETTERS) return undefined
    const coming: Coming = { from, parts: [], length: 0, tries: 0 }
    this.#coming.set(id, coming)
    this.#env.setTimer(AGAIN_MS, PARCEL_TIMERS.again, id)
    return coming
  }

  #askAgain(id: number): void {
    const coming = this.#coming.get(id)
    if (coming === undefined) return
    if (coming.tries > MAX_TRIES) {
      this.#coming.delete(id)
      return
    }
    if (coming.tries > 0) this.#askForMore(id, coming)
    coming.tries++
    this.#env.setTimer(AGAIN_MS, PARCEL_TIMERS.again, id)
  }

  #askForMore(id: number, { from, length }: Coming): undefined {
    this.#env.send(from, { tag: this.#tags.more, id, at: length }, 'link')
  }

  #sendPart(to: PeerId, id: number, at: number, letter: Uint8Array): void {
    const bytes = letter.subarray(at, at + PART_BYTES)
    this.#env.send(to, { tag: this.#tags.part, id, size: letter.length, at, bytes }, 'link')
  }
}

function joined({ parts, length }: Coming): Uint8Array {
  const whole = new Uint8Array(length)
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}
