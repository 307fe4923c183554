import { KeyedListeners } from 'hearsay-common'
import type { MessageRecord } from './records.ts'

/** A message without its payload. The object stays the same for as long as the message is pending. */
export interface PendingEntry {
  readonly key: string
  readonly to: string
  position: number
  expiresAt: number
}

const NONE: ReadonlySet<PendingEntry> = new Set()

/** The messages of the local replica that have no receipt, so that finding them does not read the receipts. */
export class PendingIndex {
  /** Notified with the recipient of each message that is added or updated. */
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
