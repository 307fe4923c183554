import { SEGMENTS, type Segment } from './entry.ts'
import type { ShardTable } from './shard-table.ts'

/**
 * The parts of a map that compete for memory:
 *
 * - `kept`: the entries that are never evicted.
 * - `sessions`: the sessions that hold data, and whose cookie has come back.
 * - `counts`: the counts of rate limiters.
 * - `spare`: the other sessions, and cached values.
 */
export type Pool = 'kept' | 'sessions' | 'counts' | 'spare'

/** How far a map may exceed its budget: as a multiple of its option `maxBytes`, and of the node's budget. */
export interface Ceiling {
  readonly ofMaxBytes: number
  readonly ofBudget: number
}

/**
 * A tier gets the memory that the tiers before it leave, but at least the share `floor` of the budget. A flood of guests,
 * cached values or counts therefore displaces nothing in an earlier tier. The pools of one tier share fairly.
 */
const TIERS: readonly { readonly pools: readonly Pool[]; readonly floor: number }[] = [
  { pools: ['kept', 'sessions'], floor: 1 },
  { pools: ['counts'], floor: 1 / 4 },
  { pools: ['spare'], floor: 1 / 5 },
]
/** When the own keys of some maps fill the budget, this share of it is still divided among all maps. */
const KEPT_RESERVE = 1 / 4
/** The most that one map without `maxBytes` gets of the budget. */
const MAX_DEFAULT_BYTES = 512 * 1024 * 1024
/** The approximate memory of a tombstone, in bytes. Tombstones do not use up the budget. */
const TOMBSTONE_BYTES = 256
/** One tombstone is kept for every `perBytes` of the budget, and at most `max` in each map. */
const TOMBSTONES = { perBytes: 1024, max: 100_000 } as const

/** What an {@link Account} needs from its map. */
export interface AccountOwner {
  /** The map's option `maxBytes`. A map that has it takes no part in the node's budget. */
  readonly maxBytes: number | undefined
  /** The budget that all maps of the node without that option share, in bytes. */
  budgetBytes(): number
}

/** One map's part of the memory that the maps of a node share. */
export class Account {
  readonly #onPressure: (bytes: number) => void
  readonly #all: Set<Account>
  readonly #table: ShardTable
  readonly #owner: AccountOwner

  /**
   * @param all - The accounts of the node's open maps.
   * @param onPressure - Gets the memory that a write to another map has added, while the maps do not fit together.
   */
  constructor(all: Set<Account>, table: ShardTable, owner: AccountOwner, onPressure: (bytes: number) => void) {
    this.#all = all.add(this)
    this.#table = table
    this.#owner = owner
    this.#onPressure = onPressure
  }

  /** The memory that the map would get if no other map used any. */
  get maxBytes(): number {
    return this.#owner.maxBytes ?? Math.min(MAX_DEFAULT_BYTES, this.#owner.budgetBytes())
  }

  get maxTombstones(): number {
    const others = this.#others(this.#sharing(), ({ tombstones }) => TOMBSTONES.perBytes * tombstones)
    const share = Math.min(this.maxBytes, this.#owner.maxBytes ?? fairShare(this.#owner.budgetBytes(), others))
    return Math.min(TOMBSTONES.max, share / TOMBSTONES.perBytes)
  }

  /**
   * How much of {@link maxBytes} is taken by entries whose loss a user would notice: those of this map, or those of all
   * maps that share the node's budget if they take a larger share of that.
   */
  get usedBytes(): number {
    const usedBy = (account: Account): number => account.#table.bytes - account.bytesOf('spare')
    if (this.#owner.maxBytes !== undefined) return usedBy(this)
    const shared = this.#sharing().reduce((sum, account) => sum + usedBy(account), 0)
    return Math.max(usedBy(this), Math.round((shared * this.maxBytes) / this.#owner.budgetBytes()))
  }

  /** The memory of the map's entries and tombstones. */
  get totalBytes(): number {
    return this.#table.bytes + TOMBSTONE_BYTES * this.#table.tombstones
  }

  #sharing(): Account[] {
    return [...this.#all].filter((account) => account.#owner.maxBytes === undefined)
  }

  /** Returns whether all entries fit into a share of the limits, even with `growth` more bytes. No pool is full then. */
  fits(growth = 0, share = 1): boolean {
    if (this.#table.bytes + growth > share * this.maxBytes) return false
    if (this.#owner.maxBytes !== undefined) return true
    let bytes = growth
    for (const account of this.#all) if (account.#owner.maxBytes === undefined) bytes += account.#table.bytes
    return bytes <= share * this.#owner.budgetBytes()
  }

  /** Returns whether a pool would exceed a multiple of its limit with `growth` more bytes. */
  exceeds(pool: Pool, growth = 0, multiple = 1): boolean {
    const bytes = this.bytesOf(pool) + growth
    return bytes > 0 && !this.fits(growth) && bytes > multiple * this.limitOf(pool)
  }

  bytesOf(pool: Pool): number {
    const { segmentBytes } = this.#table
    if (pool !== 'spare') return segmentBytes[SEGMENTS[pool]] as number
    const [empty = 0, unread = 0, cached = 0] = segmentBytes
    return empty + unread + cached
  }

  /** Returns the memory that a pool may use, given what all other pools use now. */
  limitOf(pool: Pool): number {
    const ownLimit = this.#limitAmong([this], this.maxBytes, pool)
    if (this.#owner.maxBytes !== undefined) return ownLimit
    const sharing = this.#sharing()
    const budget = this.#owner.budgetBytes()
    const limit = Math.min(ownLimit, this.#limitAmong(sharing, budget, pool))
    if (pool !== 'kept') return limit
    // Own keys cannot be evicted, so a fair share for each further map would add up without a bound.
    const left = sharing.reduce((bytes, other) => (other === this ? bytes : bytes - other.bytesOf('kept')), budget)
    return Math.min(limit, Math.max(left, (KEPT_RESERVE * budget) / sharing.length))
  }

  /**
   * Returns the map's share of a multiple of the budget, among all maps of the node. A failover can fill a map that far.
   * It is never less than the multiple of the option `maxBytes`.
   */
  ceiling({ ofMaxBytes, ofBudget }: Ceiling): number {
    const { maxBytes = 0 } = this.#owner
    const others = this.#others(this.#all, ({ bytes, tombstones }) => bytes + TOMBSTONE_BYTES * tombstones)
    const share = fairShare(ofBudget * this.#owner.budgetBytes(), others)
    return Math.max(ofMaxBytes * maxBytes, Math.min(ofMaxBytes * MAX_DEFAULT_BYTES, share))
  }

  /** Passes the memory that this map has added on to the other maps, if they no longer fit beside it. */
  press(growth: number): void {
    if (this.#owner.maxBytes !== undefined || this.fits()) return
    for (const other of this.#sharing()) if (other !== this && other.#table.hasEvictable) other.#onPressure(growth)
  }

  close(): void {
    this.#all.delete(this)
  }

  #others(accounts: Iterable<Account>, measure: (table: ShardTable) => number): number[] {
    const sizes: number[] = []
    for (const account of accounts) if (account !== this) sizes.push(measure(account.#table))
    return sizes
  }

  #limitAmong(accounts: readonly Account[], size: number, pool: Pool): number {
    let left = size
    for (const { pools, floor } of TIERS) {
      const others: number[] = []
      for (const account of accounts)
        for (const one of pools) if (account !== this || one !== pool) others.push(account.bytesOf(one))
      if (pools.includes(pool)) return fairShare(Math.max(left, floor * size), others)
      for (const bytes of others) left -= bytes
    }
    return left
  }
}

/** Returns the pool that a segment belongs to. */
export function poolOf(segment: Segment): Pool {
  if (segment <= SEGMENTS.cached) return 'spare'
  return segment === SEGMENTS.counts ? 'counts' : segment === SEGMENTS.sessions ? 'sessions' : 'kept'
}

/** Returns what one more user gets of `total` by max-min fairness: the smaller users keep theirs, and the rest share. */
function fairShare(total: number, others: readonly number[]): number {
  for (let level = 0; ; ) {
    let left = total
    let users = 1
    for (const bytes of others)
      if (bytes <= level) left -= bytes
      else users++
    if (left / users <= level) return level
    level = left / users
  }
}
