import { isAfter, type StateEntry, toMs } from './state-entry.ts'

/** The entries of one key, merged as Alertmanager does it: the last writer wins, what has expired is not taken. */
export class EntryTable {
  readonly #entries = new Map<string, StateEntry>()
  /** What the entries take on the wire. */
  bytes = 0

  /** Those that have not expired, in no particular order. */
  entries(wallMs: number): StateEntry[] {
    return [...this.#entries.values()].filter((entry) => !hasExpired(entry, wallMs))
  }

  /**
   * Takes an entry if it is news.
   * @param room how many bytes the table may grow
   * @returns whether it was; undefined if it was, and there is no room for it
   */
  merge(entry: StateEntry, wallMs: number, room: number): boolean | undefined {
    if (hasExpired(entry, wallMs)) return false
    const known = this.#entries.get(entry.id)
    if (known !== undefined && !isAfter(entry.updatedAt, known.updatedAt)) return false
    const growth = sizeOf(entry) - (known === undefined ? 0 : sizeOf(known))
    if (growth > room) return undefined
    this.#entries.set(entry.id, entry)
    this.bytes += growth
    return true
  }

  /** Forgets what has expired. */
  collect(wallMs: number): void {
    for (const entry of this.#entries.values()) {
      if (!hasExpired(entry, wallMs)) continue
      this.#entries.delete(entry.id)
      this.bytes -= sizeOf(entry)
    }
  }
}

function hasExpired({ expiresAt }: StateEntry, wallMs: number): boolean {
  return toMs(expiresAt) < wallMs
}

/** With the length before it, and what protobuf adds at most. */
function sizeOf({ wire }: StateEntry): number {
  return wire.length + 5
}
