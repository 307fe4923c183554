import { RecentMap } from '../../../base/recent-map.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Life, Row, Sighting } from './messages.ts'

/** What the roster needs to know. */
interface RosterLimits {
  readonly freshMs: number
  readonly forgetMs: number
  readonly maxMembers: number
}

interface Seen {
  row: Row
  /** When the process wrote the row, as far as the ages tell that came with it. */
  writtenAt: number
  /** When a message of its own came, with nobody between. */
  heardAt: number
  /** Since when it is missing. */
  missingSince: number | undefined
}

/** Somebody who was missing and is there again. */
export interface Returned {
  readonly peer: PeerId
  readonly missedMs: number
}

/** Every process that is known, and how fresh the last sign of it is, over whomever it came. */
export class Roster {
  readonly #limits: RosterLimits
  readonly #seen = new Map<Life, Seen>()
  readonly #ended: RecentMap<Life, true>

  constructor(limits: RosterLimits) {
    this.#limits = limits
    this.#ended = new RecentMap(4 * limits.maxMembers)
  }

  /** Takes a row that is newer than what is known, if there is room. */
  take({ row, ageMs }: Sighting, now: number): void {
    const known = this.#seen.get(row.life)
    if (known === undefined) this.#add(row, now - ageMs)
    else if (row.beat > known.row.beat) {
      known.row = row
      known.writtenAt = Math.max(known.writtenAt, now - ageMs)
    } else return
    for (const life of row.ended) this.#ended.set(life, true)
  }

  /** A process has sent something itself. */
  hear(life: Life, now: number): void {
    const seen = this.#seen.get(life)
    if (seen !== undefined) seen.heardAt = now
  }

  /** So much time has passed that the clock has not counted: every sign is so much older. */
  age(ms: number): void {
    for (const seen of this.#seen.values()) {
      seen.writtenAt -= ms
      seen.heardAt -= ms
    }
  }

  row(life: Life): Row | undefined {
    return this.#seen.get(life)?.row
  }

  /** Whether a process has ended for good: it will never take part anywhere again. */
  hasEnded(life: Life): boolean {
    return this.#ended.has(life)
  }

  /** Milliseconds since a process was heard without anybody between. */
  silence(life: Life, now: number): number {
    return now - (this.#seen.get(life)?.heardAt ?? Number.NEGATIVE_INFINITY)
  }

  /** Everybody of whom there was a sign lately. */
  present(now: number): Row[] {
    return this.#rows((seen) => this.#isFresh(seen, now))
  }

  /** Everybody else who may come back. */
  missing(now: number): Row[] {
    return this.#rows((seen) => !this.#isFresh(seen, now))
  }

  /** All rows, with their ages: for others. */
  sightings(now: number): Sighting[] {
    return Array.from(this.#seen.values(), ({ row, writtenAt }) => ({ row, ageMs: Math.max(0, now - writtenAt) }))
  }

  /** Notes who is missing, and forgets who has been for long. @returns who was missing and is there again */
  sweep(now: number): Returned[] {
    const returned: Returned[] = []
    for (const [life, seen] of this.#seen) {
      const { row, writtenAt, missingSince } = seen
      if (now - writtenAt >= this.#limits.forgetMs) this.#seen.delete(life)
      else if (!this.#isFresh(seen, now)) seen.missingSince ??= writtenAt
      else if (missingSince !== undefined) {
        returned.push({ peer: row.peer, missedMs: writtenAt - missingSince })
        seen.missingSince = undefined
      }
    }
    return returned
  }

  #add(row: Row, writtenAt: number): void {
    if (this.#seen.size >= this.#limits.maxMembers) return
    this.#seen.set(row.life, { row, writtenAt, heardAt: Number.NEGATIVE_INFINITY, missingSince: undefined })
  }

  #isFresh({ writtenAt }: Seen, now: number): boolean {
    return now - writtenAt < this.#limits.freshMs
  }

  #rows(isWanted: (seen: Seen) => boolean): Row[] {
    const rows: Row[] = []
    for (const [life, seen] of this.#seen) if (!this.hasEnded(life) && isWanted(seen)) rows.push(seen.row)
    return rows
  }
}
