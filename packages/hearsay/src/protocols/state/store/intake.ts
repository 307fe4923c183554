import { utf8Length } from '../../../base/utf8.ts'
import type { PeerId } from '../../../core/env.ts'
import { textAsRead } from '../crdt/names.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import type { StoreOptions } from './options.ts'
import type { Policies } from './policies.ts'
import { received } from './receive.ts'
import { keyIn, type Sealed, unseal } from './record.ts'
import type { Change, Records } from './records.ts'

/** Bytes that a key may have: what lmdb takes, and others too. */
export const MAX_KEY_BYTES = 512

/** What an {@link Intake} needs of the layer that it is part of. Times are ms since 1970. */
export interface IntakeHost {
  readonly wallMs: () => number
  /** The latest time that a stamp may have now. */
  readonly latestMs: () => number
  readonly onRefused: (from: PeerId, key: string | undefined, reason: string) => void
}

/** Judges what others send: what is damaged, impossible or too much goes no further. */
export class Intake {
  readonly #records: Records
  readonly #policies: Policies
  readonly #options: StoreOptions
  readonly #host: IntakeHost
  #refused = 0

  constructor(records: Records, policies: Policies, options: StoreOptions, host: IntakeHost) {
    this.#records = records
    this.#policies = policies
    this.#options = options
    this.#host = host
  }

  /** Records that were refused so far. */
  get refused(): number {
    return this.#refused
  }

  /** What becomes of this node's records by those of others. Of a key that comes twice at once the first one counts. */
  changesOf(from: PeerId, records: readonly Uint8Array[]): Change[] {
    const changes = new Map<string, Change>()
    for (const bytes of records) {
      const theirs = this.#read(from, bytes)
      if (theirs === undefined || changes.has(theirs.key)) continue
      const before = this.#records.read(theirs.key)
      const after = this.#outcome(from, before, theirs)
      if (after === undefined) continue
      if (after === before) this.#records.refresh(before)
      else changes.set(theirs.key, { key: theirs.key, before, after })
    }
    return [...changes.values()]
  }

  #outcome(from: PeerId, before: Sealed | undefined, theirs: Sealed): Sealed | undefined {
    const { certificateMs, maxRecords } = this.#options
    if (before === undefined && this.#records.size >= maxRecords) {
      this.#refuse(from, theirs.key, `there are ${maxRecords} records already`)
      return undefined
    }
    const keeping = this.#policies.keepingOf(theirs.key)
    return received(before, theirs, { keeping, nowMs: this.#host.wallMs(), certificateMs })
  }

  #read(from: PeerId, bytes: Uint8Array): Sealed | undefined {
    try {
      const record = unseal(bytes, this.#host.latestMs())
      if (this.#isSound(record)) return record
      this.#refuse(from, record.key, 'its key or value is not one that a store may have')
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#refuse(from, keyIn(bytes), error.message)
    }
    return undefined
  }

  #refuse(from: PeerId, key: string | undefined, reason: string): void {
    this.#refused++
    this.#host.onRefused(from, key, reason)
  }

  #isSound({ key, versions }: Sealed): boolean {
    return isKey(key) && versions.every(({ value }) => (value?.length ?? 0) <= this.#options.maxValueBytes)
  }
}

/** Others read the same key only if no half of a character is in it. */
export function isKey(key: string): boolean {
  return key !== '' && utf8Length(key) <= MAX_KEY_BYTES && textAsRead(key) === key
}
