import { compareTimestamps, type HybridTimestamp } from '../../../packages/hearsay/src/replication/clocks/timestamp.ts'
import type { StoreRecord } from '../../../packages/hearsay/src/features/store/protocol/replica/record.ts'
import type { Version } from '../../../packages/hearsay/src/features/store/protocol/replica/version.ts'

/** The durability status of a write. */
export interface WriteStatus {
  /** Whether the write was acknowledged and its node's disk has not been wiped since. */
  isDurable: boolean
}

/** One write, as made by its node. */
export interface LedgerEntry {
  readonly key: string
  readonly node: number
  readonly stamp: HybridTimestamp
  /** Undefined for a deletion. */
  readonly value: string | undefined
  readonly expires: boolean
  /** The writes that its node had for the key. */
  readonly seen: readonly HybridTimestamp[]
  /** Whether the key keeps concurrent values. Otherwise a write that is still stored replaces all earlier writes. */
  readonly keepsAll: boolean
  readonly status: WriteStatus
}

/** Records every write, and checks the final records against them. */
export class Ledger {
  readonly #entries = new Map<string, LedgerEntry[]>()

  add(entry: LedgerEntry): void {
    const known = this.#entries.get(entry.key)
    if (known === undefined) this.#entries.set(entry.key, [entry])
    else known.push(entry)
  }

  /** The number of acknowledged writes whose disks were not wiped. */
  get durable(): number {
    return [...this.#entries.values()].flat().filter(({ status }) => status.isDurable).length
  }

  /** Marks a node's writes as no longer durable, because its disk may have held the only copy. */
  onWiped(node: number): void {
    for (const entry of [...this.#entries.values()].flat()) if (entry.node === node) entry.status.isDurable = false
  }

  /** Checks the final records of all nodes. Returns a description of the first problem. */
  findProblem(recordsOf: (key: string) => readonly StoreRecord[]): string | undefined {
    for (const [key, entries] of this.#entries) {
      const problem = findKeyProblem(entries, recordsOf(key))
      if (problem !== undefined) return `${key}: ${problem}`
    }
    return undefined
  }
}

function findKeyProblem(entries: readonly LedgerEntry[], records: readonly StoreRecord[]): string | undefined {
  const versions = records.flatMap((record) => record.versions)
  /** The writes that are stored, or were replaced by a write in this list. */
  const known: LedgerEntry[] = []
  /** The writes that have expired without a trace, which is allowed once the writes that they had seen are gone. */
  const expired: LedgerEntry[] = []
  for (const entry of entries.toSorted((a, b) => compareTimestamps(b.stamp, a.stamp))) {
    const left = versions.filter(({ stamp }) => isSame(stamp, entry.stamp))
    const isReplaced = known.some((later) => replaces(later, entry)) || expired.some((later) => hasSeen(later, entry))
    if (left.length > 0 || isReplaced) known.push(entry)
    else if (entry.status.isDurable && entry.expires) expired.push(entry)
    else if (entry.status.isDurable) return `${nameOf(entry)} is lost`
    if (isReplaced && left.some(({ value }) => value !== undefined)) return `${nameOf(entry)} was resurrected`
  }
  const invented = versions.find((version) => !known.some((entry) => isVersionOf(version, entry)))
  return invented && `no node wrote ${textOf(invented)}`
}

function replaces(later: LedgerEntry, entry: LedgerEntry): boolean {
  return later.keepsAll ? hasSeen(later, entry) : compareTimestamps(later.stamp, entry.stamp) > 0
}

function hasSeen({ seen }: LedgerEntry, { stamp }: LedgerEntry): boolean {
  return seen.some((one) => isSame(one, stamp))
}

function isVersionOf(version: Version, { stamp, value, expires }: LedgerEntry): boolean {
  const text = textOf(version)
  return isSame(version.stamp, stamp) && (text === value || (expires && text === undefined))
}

function textOf({ value }: Version): string | undefined {
  return value && Buffer.from(value).toString()
}

function nameOf({ value, node }: LedgerEntry): string {
  return `${value ?? 'a deletion'} of node ${node}`
}

function isSame(a: HybridTimestamp, b: HybridTimestamp): boolean {
  return compareTimestamps(a, b) === 0
}
