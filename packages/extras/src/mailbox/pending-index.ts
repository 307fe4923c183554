import { KeyedListeners } from 'hearsay-common'
import type { MessageRecord } from './records.ts'

/** A pending message without its payload. The index keeps the same object for as long as the message is pending. */
export interface PendingEntry {
  readonly key: string
  readonly to: string
  position: number
  expiresAt: number
}

const NONE: ReadonlySet<PendingEntry> = new Set()

/** An in-memory index of this node's pending messages: those that are neither acknowledged nor discarded. */
export class PendingIndex {
  /** Listeners by recipient. They are called when a message for that recipient is added or updated. */
  readonly listeners: KeyedListeners<string> = new KeyedListeners()
  readonly #byKey = new Map<string, PendingEntry>()
  readonly #byRecipient = new Map<string, Set<PendingEntry>>()

  get size(): number {
    return this.#byKey.size
  }

  all(): Iterable<PendingEntry> {
    return this.#byKey.values()
  }

  of(to: string): ReadonlySet<PendingEntry> {
    return this.#byRecipient.get(to) ?? NONE
  }

  set(key: string, { to, position, expiresAt }: MessageRecord): void {
    const entry = Object.assign(this.#byKey.get(key) ?? { key, to }, { position, expiresAt })
    this.#byKey.set(key, entry)
    this.#byRecipient.set(entry.to, (this.#byRecipient.get(entry.to) ?? new Set<PendingEntry>()).add(entry))
    this.listeners.notify(entry.to)
  }

  delete(key: string): void {
    const entry = this.#byKey.get(key)
    if (entry === undefined) return
    this.#byKey.delete(key)
    const entries = this.#byRecipient.get(entry.to)
    entries?.delete(entry)
    if (entries?.size === 0) this.#byRecipient.delete(entry.to)
  }
}
