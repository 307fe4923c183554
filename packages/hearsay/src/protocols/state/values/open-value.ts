import { RecentMap } from '../../../base/recent-map.ts'
import { sha256 } from '../../../base/sha256.ts'
import { SipHash } from '../../../base/siphash.ts'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { PeerId, TimerId } from '../../../core/env.ts'
import type { Replica } from '../crdt/replica.ts'
import type { Outbox } from './outbox.ts'

/** What reconciliation needs of a replica, whatever its type. */
type Copy = Pick<Replica<never, unknown>, 'receive' | 'outline' | 'since' | 'attentive'>

/** After a change others are told at once, then after ever longer pauses, ms. Our choice. */
const MIN_PAUSE_MS = 1000
const MAX_PAUSE_MS = 64_000
/** A value that always changes is reconciled so seldom that its outlines take no more than this, bytes a millisecond. */
const MAX_RATE = 256
/** Others that are known to have a value: more than a node talks to in half an hour of peace. */
const MAX_PARTNERS = 32

const HASH = new SipHash(new Uint8Array(16))

/** A value that is open here, and where it stands with others. */
export class OpenValue {
  readonly name: string
  readonly kind: string
  readonly copy: Copy
  readonly outbox: Pick<Outbox<never>, 'take'>
  /** By which those who have the value open find one another. */
  readonly interest: Uint8Array
  /** Others that had it when they were heard of last. */
  readonly partners: RecentMap<PeerId, true> = new RecentMap(MAX_PARTNERS)
  /** Names its timers. */
  readonly id: number
  timer: TimerId = 0
  /** Whether it is to hear what others have. */
  isBehind = false
  /** When somebody was asked last. */
  askedAt: number = Number.NEGATIVE_INFINITY
  #pauseMs = MIN_PAUSE_MS
  #hash: number | undefined
  #size = 0

  constructor(id: number, name: string, kind: string, copy: Copy, outbox: Pick<Outbox<never>, 'take'>) {
    this.id = id
    this.name = name
    this.kind = kind
    this.copy = copy
    this.outbox = outbox
    this.interest = sha256(encodeUtf8(`value ${name}`))
  }

  /** Of the outline, which is the same exactly if all that is known is; never 0. */
  get hash(): number {
    if (this.#hash === undefined) {
      const outline = this.copy.outline()
      this.#size = outline.length
      this.#hash = HASH.hash48(outline) + 1
    }
    return this.#hash
  }

  /** How long to wait before somebody is told again, ms. */
  get pauseMs(): number {
    return this.#pauseMs
  }

  /** Nothing has changed since the last time: the next pause is twice as long. */
  rest(): void {
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS)
  }

  /** @returns whether the pause was longer than it is now */
  hurry(): boolean {
    const before = this.#pauseMs
    this.#pauseMs = Math.min(Math.max(MIN_PAUSE_MS, this.#size / MAX_RATE), MAX_PAUSE_MS)
    return before > this.#pauseMs
  }

  /** What is known here has changed. */
  onChange(): void {
    this.#hash = undefined
  }
}
