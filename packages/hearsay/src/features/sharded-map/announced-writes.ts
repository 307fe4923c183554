import { copyString } from 'hearsay-common'
import type { Holder } from './holder.ts'
import { isSession } from './protocol/label.ts'
import { shardOf } from './protocol/shards.ts'
import { type Batch, OPERATIONS, type Operation } from './wire.ts'

/** How long reads wait for an announced write at most. That is longer than a failover from a silent owner takes. */
const WAIT_MS = 10_000
/** The most keys with announced writes, and the most writers of one key, that a holder remembers. */
const MAX_ANNOUNCED = { keys: 16_384, writers: 16 } as const
/** The statuses of a writer that will send nothing more. */
const GONE = new Set([undefined, 'left', 'failed'])

interface Announcement extends Pick<Batch, 'slot' | 'sequence'> {
  readonly from: string
  readonly until: number
}

/** Returns whether a client announces an operation to the holders that the request does not reach at once. */
export function isAnnounced({ type, class: entryClass }: Operation): boolean {
  return type === OPERATIONS.destroy || (type === OPERATIONS.set && isSession(entryClass))
}

/**
 * The saves and logouts that are on their way to this holder. A response can leave before its session's write has
 * ended, and the browser's next request can reach a backup while the write still waits for a busy owner. A holder
 * therefore declines to read a key until it has seen the key's announced writes.
 */
export class AnnouncedWrites {
  readonly #holder: Holder
  readonly #byKey = new Map<string, Announcement[]>()

  constructor(holder: Holder) {
    this.#holder = holder
  }

  add(key: string, { slot, sequence }: Batch, from: string): void {
    for (const oldest of this.#byKey.keys()) {
      if (this.#byKey.size < MAX_ANNOUNCED.keys && this.isAwaited(oldest)) break
      this.#byKey.delete(oldest)
    }
    const others = (this.#byKey.get(key) ?? []).filter((other) => other.slot !== slot).slice(1 - MAX_ANNOUNCED.writers)
    const until = this.#holder.context.host.now() + WAIT_MS
    this.#byKey.delete(key) // so that the keys stay in the order of their deadlines
    this.#byKey.set(copyString(key), [...others, { slot, sequence, from, until }])
  }

  /** Call it on the owner for each request that writes, because one that changes nothing leaves no recorded result. */
  onServed(key: string, { slot, sequence }: Batch): void {
    if (this.#byKey.size === 0) return
    const left = this.#byKey.get(key)?.filter((other) => other.slot !== slot || other.sequence > sequence)
    if (left !== undefined) this.#byKey.set(key, left)
  }

  /** Returns whether a write of the key has been announced, and may still arrive. */
  isAwaited(key: string): boolean {
    const announcements = this.#byKey.size === 0 ? undefined : this.#byKey.get(key)
    return announcements !== undefined && this.#hasMissing(key, announcements)
  }

  #hasMissing(key: string, announcements: readonly Announcement[]): boolean {
    const { context, shards } = this.#holder
    const id = shardOf(key)
    return announcements.some(
      ({ slot, sequence, from, until }) =>
        shards.local.resultOf(id, slot, sequence) === undefined &&
        context.host.now() < until &&
        !GONE.has(context.node.member(from)?.status),
    )
  }
}
