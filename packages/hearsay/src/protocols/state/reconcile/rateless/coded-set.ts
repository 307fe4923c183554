import { checkedNumbers } from '../../../../base/checked-numbers.ts'
import { eachId, type ItemSet, type ItemWatcher } from '../items/item-set.ts'
import { ID_BYTES } from '../items/item.ts'
import { ReconcileError } from '../reconcile-error.ts'
import { CodedSymbols } from './coded-symbols.ts'
import { SymbolHasher } from './symbol.ts'

/** Settings of a {@link CodedSet}. */
export interface CodedSetOptions {
  /**
   * Coded symbols that it may have, of 44 bytes each. They find differences of up to three quarters of their number.
   * Default 262,144: our choice, 11 MiB.
   */
  readonly maxSymbols: number
  /** The last changes that are remembered, so that reconciliations under way see the set as it was. Default 16,384. */
  readonly rememberedChanges: number
}

const DEFAULTS: CodedSetOptions = { maxSymbols: 262_144, rememberedChanges: 16_384 }
const LIMITS = {
  maxSymbols: { least: 16, most: 0x1000000, whole: true },
  rememberedChanges: { least: 1, most: 0x1000000, whole: true },
}
/** Ids that are taken out of the set at a time. */
const CHUNK = 4096

/**
 * The coded symbols of a set, kept true as it changes: a write touches about 2 ln(n) of n. They are made when they are
 * first asked for, by one pass over the set.
 */
export class CodedSet implements ItemWatcher {
  readonly set: ItemSet
  /** 16 secret bytes that all who reconcile share. */
  readonly key: Uint8Array
  readonly hasher: SymbolHasher
  readonly maxSymbols: number
  readonly #symbols: CodedSymbols
  /** The last changes in a ring: ids, and 1 for what came, -1 for what went. */
  readonly #changedIds: Uint8Array
  readonly #changedBy: Int8Array
  readonly #unwatch: () => void
  #version = 0

  /**
   * @param key 16 bytes: who knows them can choose ids that stop a reconciliation
   * @throws OptionError, RangeError for another length of the key
   */
  constructor(set: ItemSet, key: Uint8Array, options: Partial<CodedSetOptions> = {}) {
    const { maxSymbols, rememberedChanges } = checkedNumbers('CodedSet', DEFAULTS, LIMITS, options)
    this.set = set
    this.key = key
    this.hasher = new SymbolHasher(key, ID_BYTES)
    this.maxSymbols = maxSymbols
    this.#changedIds = new Uint8Array(rememberedChanges * ID_BYTES)
    this.#changedBy = new Int8Array(rememberedChanges)
    this.#symbols = new CodedSymbols(this.hasher.width)
    this.#unwatch = set.watch(this)
  }

  /** It is not kept true any more, and must not be used. */
  close(): void {
    this.#unwatch()
  }

  /** Grows with each change of the set. */
  get version(): number {
    return this.#version
  }

  /** Whether the set as it was then can still be told. */
  remembers(version: number): boolean {
    return version <= this.#version && this.#version - version <= this.#changedBy.length
  }

  added(id: Uint8Array): void {
    this.#change(id, 1)
  }

  removed(id: Uint8Array): void {
    this.#change(id, -1)
  }

  /**
   * Copies of the coded symbols [from, to) as they were at a version.
   * @param to at most {@link maxSymbols}
   * @throws ReconcileError unless the version is remembered
   */
  at(version: number, from: number, to: number): CodedSymbols {
    if (!this.remembers(version))
      throw new ReconcileError(
        'ERR_TOO_LARGE',
        `the set changed too often since version ${version}: it has ${this.#version}`,
      )
    this.#extend(to)
    const copy = new CodedSymbols(this.hasher.width, to - from)
    for (let i = from; i < to; i++) copy.add(i - from, this.#symbols, i, 1)
    for (let i = version; i < this.#version; i++) {
      const place = i % this.#changedBy.length
      const id = this.#changedIds.subarray(place * ID_BYTES, (place + 1) * ID_BYTES)
      copy.scatter(this.hasher.ofBytes(id), -(this.#changedBy[place] as number), from, from)
    }
    return copy
  }

  #change(id: Uint8Array, times: number): void {
    if (this.#symbols.length > 0) this.#symbols.scatter(this.hasher.ofBytes(id), times)
    const place = this.#version++ % this.#changedBy.length
    this.#changedIds.set(id, place * ID_BYTES)
    this.#changedBy[place] = times
  }

  /** At least doubles them, so that the passes over the set are few. */
  #extend(wanted: number): void {
    const from = this.#symbols.length
    if (wanted <= from) return
    const to = Math.min(this.maxSymbols, Math.max(wanted, 2 * from, MIN_SYMBOLS))
    this.#symbols.extend(to)
    for (let start = 0; start < this.set.size; start += CHUNK) {
      for (const id of eachId(this.set.ids(start, Math.min(this.set.size, start + CHUNK)))) {
        this.#symbols.scatter(this.hasher.ofBytes(id), 1, from)
      }
    }
  }
}

const MIN_SYMBOLS = 1024
