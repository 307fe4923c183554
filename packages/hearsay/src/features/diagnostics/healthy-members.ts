import type { PeerId } from '../../core/env.ts'
import type { HistoryEntry, LastAck } from './history-api.ts'

const COLUMN = { joinedAt: 0, incarnation: 1, ackAt: 2, rttMs: 3 } as const
const COLUMNS = 4

/** The history of a healthy member. It contains only the member's join and its probe acks. */
export interface HealthyHistory {
  readonly entries: readonly HistoryEntry[]
  readonly lastAck: LastAck | null
}

/**
 * Stores the histories of healthy members. Each history takes about 40 bytes, and records only the member's join and
 * its probe acks.
 */
export class HealthyMembers {
  #names: (string | undefined)[] = []
  #rows = new Float64Array(0)

  get names(): readonly string[] {
    return this.#names.filter((name) => name !== undefined)
  }

  /** Returns the name of the member whose history is stored under `peer`, if any. */
  nameAt(peer: PeerId): string | undefined {
    return this.#names[peer]
  }

  /** Records a join, replacing the peer's row. */
  add(peer: PeerId, name: string, at: number, incarnation: number): void {
    if (peer >= this.#names.length) this.#grow(peer + 8 + (peer >> 3))
    this.#names[peer] = name
    this.#rows.set([at, incarnation, Number.NaN, 0], peer * COLUMNS)
  }

  /** Records a peer's latest probe ack. The peer must already have a history here. */
  setLastAck(peer: PeerId, at: number, rttMs: number): void {
    this.#rows[peer * COLUMNS + COLUMN.ackAt] = at
    this.#rows[peer * COLUMNS + COLUMN.rttMs] = rttMs
  }

  /** Returns a member's history. Takes linear time. */
  get(name: string): HealthyHistory | undefined {
    const row = this.#names.indexOf(name)
    return row < 0 ? undefined : this.#historyAt(row)
  }

  /**
   * Removes and returns a member's history. The lookup takes constant time with the member's `peer` id, and linear time
   * without it.
   */
  take(name: string, peer: PeerId | undefined): HealthyHistory | undefined {
    const row = peer !== undefined && this.#names[peer] === name ? peer : this.#names.indexOf(name)
    if (row < 0) return undefined
    this.#names[row] = undefined
    return this.#historyAt(row)
  }

  #historyAt(row: number): HealthyHistory {
    const read = (column: number): number => this.#rows[row * COLUMNS + column] as number
    return {
      entries: [{ at: read(COLUMN.joinedAt), type: 'join', incarnation: read(COLUMN.incarnation) }],
      lastAck: Number.isNaN(read(COLUMN.ackAt)) ? null : { at: read(COLUMN.ackAt), rttMs: read(COLUMN.rttMs) },
    }
  }

  #grow(capacity: number): void {
    const rows = new Float64Array(capacity * COLUMNS)
    rows.set(this.#rows)
    this.#rows = rows
    this.#names = this.#names.concat(new Array<undefined>(capacity - this.#names.length))
  }
}
