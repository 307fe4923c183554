import { randomUint48 } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { MessageFragment, FragmentRequest } from './messages.ts'

/** The timer kinds that a {@link Fragmenter} uses. */
export const FRAGMENT_TIMERS = { retry: 2, expire: 3 } as const

/** Maximum size of a fragmented message. Larger state belongs in a store, which is never sent as a whole. */
export const MAX_FRAGMENTED_BYTES: number = 8 * 1024 * 1024
/** The fragment size, chosen so that a fragment and its header fit in one packet on a connection. */
const FRAGMENT_BYTES = 49_152
/** Maximum number of fragmented messages in flight in each direction. */
const MAX_TRANSFERS = 8
/** The interval after which a missing fragment is requested again. */
const RETRY_MS = 1000
const MAX_TRIES = 5
/** A receiver that has not requested a fragment for this long has given up. */
const IDLE_MS = (MAX_TRIES + 1) * RETRY_MS
/** How long an outgoing message is kept: enough for all fragments at one round trip each. */
const RETENTION_MS = 120_000

/** The message tags that the owning layer uses for fragments and fragment requests. */
interface FragmentTags {
  readonly part: number
  readonly more: number
}

/** An outgoing message whose fragments may still be requested. */
interface OutgoingTransfer {
  readonly payload: Uint8Array
  requestedAt: number
}

/** A partly received message. */
interface IncomingTransfer {
  readonly from: PeerId
  readonly parts: Uint8Array[]
  length: number
  tries: number
}

/**
 * Fragments and reassembles large messages. The receiver requests each fragment after the previous one, so connections
 * are not flooded and no memory is allocated for data that never arrives. When too many transfers are in flight, new
 * ones are dropped.
 */
export class Fragmenter<Tags extends FragmentTags> {
  readonly #env: Env<MessageFragment<Tags['part']> | FragmentRequest<Tags['more']>>
  readonly #tags: Tags
  readonly #outgoing = new Map<number, OutgoingTransfer>()
  readonly #incoming = new Map<number, IncomingTransfer>()

  constructor(env: Env<MessageFragment<Tags['part']> | FragmentRequest<Tags['more']>>, tags: Tags) {
    this.#env = env
    this.#tags = tags
  }

  /** Sends a message of at most {@link MAX_FRAGMENTED_BYTES}. */
  send(to: PeerId, payload: Uint8Array): void {
    const id = randomUint48(() => this.#env.random())
    if (payload.length > FRAGMENT_BYTES) {
      if (!this.#hasCapacity()) return
      this.#outgoing.set(id, { payload, requestedAt: this.#env.now() })
      this.#env.setTimer(RETENTION_MS, FRAGMENT_TIMERS.expire, id)
    }
    this.#sendFragment(to, id, 0, payload)
  }

  /** Handles a fragment. Returns the whole message if it is now complete. */
  onFragment(from: PeerId, { id, size, at, bytes }: MessageFragment<Tags['part']>): Uint8Array | undefined {
    if (size > MAX_FRAGMENTED_BYTES || bytes.length !== Math.min(FRAGMENT_BYTES, size - at)) return undefined
    if (bytes.length === size) return bytes
    const incoming = this.#incoming.get(id) ?? (at === 0 ? this.#begin(from, id) : undefined)
    if (incoming === undefined || at !== incoming.length) return undefined // a duplicate
    incoming.parts.push(bytes)
    incoming.length += bytes.length
    incoming.tries = 0
    if (incoming.length < size) return this.#requestNext(id, incoming)
    this.#incoming.delete(id)
    return concatFragments(incoming)
  }

  /** Sends a requested fragment. After the last one, the message is kept for retries but may be evicted. */
  onFragmentRequest(from: PeerId, { id, at }: FragmentRequest<Tags['more']>): void {
    const outgoing = this.#outgoing.get(id)
    if (outgoing === undefined || at >= outgoing.payload.length) return
    const isLast = outgoing.payload.length - at <= FRAGMENT_BYTES
    outgoing.requestedAt = isLast ? Number.NEGATIVE_INFINITY : this.#env.now()
    this.#sendFragment(from, id, at, outgoing.payload)
  }

  onTimer(kind: number, id: number): void {
    if (kind === FRAGMENT_TIMERS.expire) this.#outgoing.delete(id)
    else this.#retry(id)
  }

  #hasCapacity(): boolean {
    const now = this.#env.now()
    for (const [id, { requestedAt }] of this.#outgoing) {
      if (this.#outgoing.size < MAX_TRANSFERS) break
      if (now - requestedAt > IDLE_MS) this.#outgoing.delete(id)
    }
    return this.#outgoing.size < MAX_TRANSFERS
  }

  #begin(from: PeerId, id: number): IncomingTransfer | undefined {
    if (this.#incoming.size >= MAX_TRANSFERS) return undefined
    const incoming: IncomingTransfer = { from, parts: [], length: 0, tries: 0 }
    this.#incoming.set(id, incoming)
    this.#env.setTimer(RETRY_MS, FRAGMENT_TIMERS.retry, id)
    return incoming
  }

  #retry(id: number): void {
    const incoming = this.#incoming.get(id)
    if (incoming === undefined) return
    if (incoming.tries > MAX_TRIES) {
      this.#incoming.delete(id)
      return
    }
    if (incoming.tries > 0) this.#requestNext(id, incoming)
    incoming.tries++
    this.#env.setTimer(RETRY_MS, FRAGMENT_TIMERS.retry, id)
  }

  #requestNext(id: number, { from, length }: IncomingTransfer): undefined {
    this.#env.send(from, { tag: this.#tags.more, id, at: length }, 'connection')
  }

  #sendFragment(to: PeerId, id: number, at: number, payload: Uint8Array): void {
    const bytes = payload.subarray(at, at + FRAGMENT_BYTES)
    this.#env.send(to, { tag: this.#tags.part, id, size: payload.length, at, bytes }, 'connection')
  }
}

function concatFragments({ parts, length }: IncomingTransfer): Uint8Array {
  const whole = new Uint8Array(length)
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}
