import { compareStamps, type Stamp } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { StoreRecord } from '../../packages/hearsay/src/protocols/state/store/record.ts'
import type { Version } from '../../packages/hearsay/src/protocols/state/store/version.ts'

/** What has become of a write. */
export interface Fate {
  /** It was acknowledged, and is not lost with a disk. */
  isDurable: boolean
}

/** One write, as the node has made it. */
export interface LedgerEntry {
  readonly key: string
  readonly node: number
  readonly stamp: Stamp
  /** Undefined for a deletion. */
  readonly value: string | undefined
  readonly expires: boolean
  /** Where all concurrent values are kept: the writes that it took the place of. Otherwise all earlier ones. */
  readonly replaced: readonly Stamp[] | 'earlier'
  readonly fate: Fate
}

/** All that was ever written, and what must be left of it. */
export class Ledger {
  readonly #entries = new Map<string, LedgerEntry[]>()

  add(entry: LedgerEntry): void {
    const known = this.#entries.get(entry.key)
    if (known === undefined) this.#entries.set(entry.key, [entry])
    else known.push(entry)
  }

  /** Writes that were acknowledged, and are not lost with a disk. */
  get durable(): number {
    return [...this.#entries.values()].flat().filter(({ fate }) => fate.isDurable).length
  }

  /** The disk of a node is gone: what was acknowledged there may have been nowhere else. */
  onWiped(node: number): void {
    for (const entry of [...this.#entries.values()].flat()) if (entry.node === node) entry.fate.isDurable = false
  }

  /** What is wrong with what all nodes have in the end, dormant records included. */
  wrongIn(recordsOf: (key: string) => readonly StoreRecord[]): string | undefined {
    for (const [key, entries] of this.#entries) {
      const wrong = wrongWith(entries, recordsOf(key))
      if (wrong !== undefined) return `${key}: ${wrong}`
    }
    return undefined
  }
}

function wrongWith(entries: readonly LedgerEntry[], records: readonly StoreRecord[]): string | undefined {
  const versions = records.flatMap((record) => record.versions)
  /** Writes that are there, or were replaced by such. */
  const known: LedgerEntry[] = []
  for (const entry of entries.toSorted((a, b) => compareStamps(b.stamp, a.stamp))) {
    const left = versions.filter(({ stamp }) => isSame(stamp, entry.stamp))
    const isReplaced = known.some((later) => replaces(later, entry))
    if (left.length > 0 || isReplaced) known.push(entry)
    else if (entry.fate.isDurable) return `${nameOf(entry)} is lost`
    if (isReplaced && left.some(({ value }) => value !== undefined)) return `${nameOf(entry)} is back`
  }
  const invented = versions.find((version) => !known.some((entry) => isVersionOf(version, entry)))
  return invented && `nobody has written ${textOf(invented)}`
}

function replaces(later: LedgerEntry, { stamp }: LedgerEntry): boolean {
  if (later.replaced === 'earlier') return compareStamps(later.stamp, stamp) > 0
  return later.replaced.some((one) => isSame(one, stamp))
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

function isSame(a: Stamp, b: Stamp): boolean {
  return compareStamps(a, b) === 0
}
