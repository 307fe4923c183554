import { type ByteReader, ByteWriter, toHex } from 'hearsay-common'
import { sizeOfText } from '../../../../codec/plain-value.ts'
import { type WriterState, WriterTable } from './writer-table.ts'

/** The number of counters per replica. The error in an item's count is at most 1/256 of the sum of all counts. */
export const CAPACITY = 256

/** Bounds on an item's frequency: at most `count` and at least `count - error`. */
export interface CountEstimate {
  readonly count: number
  readonly error: number
}

/** One replica's Space-Saving counters. Immutable: an update replaces the whole object. */
export interface ItemCounters {
  /** The total count of all additions. It increases with every update, so it also serves as the version. */
  readonly total: number
  readonly items: ReadonlyMap<string, CountEstimate>
}

const EMPTY: ItemCounters = { total: 0, items: new Map() }

/** The state of a `TopK`: one set of counters per replica, written only by that replica. */
export class TopKState implements WriterState<TopKState> {
  readonly writers: WriterTable = new WriterTable()
  readonly #byReplica = new Map<string, ItemCounters>()

  get(replica: string): ItemCounters {
    return this.#byReplica.get(replica) ?? EMPTY
  }

  all(): Iterable<ItemCounters> {
    return this.#byReplica.values()
  }

  writtenIds(): Iterable<string> {
    return this.#byReplica.keys()
  }

  /**
   * Replaces a replica's counters if the given counters are newer. Ties are broken deterministically. Only a faulty
   * writer can cause a tie.
   */
  replace(replica: string, counters: ItemCounters): boolean {
    const known = this.get(replica)
    const isTie = counters.total === known.total && counters !== known
    const isLater = isTie ? encodeCounters(counters) > encodeCounters(known) : counters.total > known.total
    if (isLater) this.#byReplica.set(replica, counters)
    return isLater
  }

  progressOf(writer: string): number {
    return this.get(writer).total
  }

  rebase(from: string, to: string): TopKState | undefined {
    const total = this.progressOf(from) + this.progressOf(to)
    if (!Number.isSafeInteger(total)) return undefined
    const items = sumCounters([this.get(from), this.get(to)]).slice(0, CAPACITY)
    const delta = new TopKState()
    delta.replace(to, { total, items: new Map(items.map(({ item, ...estimate }) => [item, estimate])) })
    return delta
  }

  forget(writer: string): void {
    this.#byReplica.delete(writer)
  }

  growth(delta: TopKState): number {
    let bytes = 0
    for (const [writer, { items }] of delta.#byReplica) {
      const current = this.get(writer).items
      for (const item of items.keys()) if (!current.has(item)) bytes += sizeOfText(item) + 16
    }
    return bytes
  }

  merge(other: TopKState): boolean {
    let isNew = this.writers.merge(other.writers)
    for (const [replica, counters] of other.#byReplica) isNew = this.replace(replica, counters) || isNew
    return isNew
  }

  writeSummary(into: ByteWriter): void {
    this.write(into)
  }

  since(summary: ByteReader): TopKState {
    const known = TopKState.read(summary)
    const delta = new TopKState()
    for (const [replica, counters] of this.#byReplica) {
      if (counters.total > known.get(replica).total) delta.replace(replica, counters)
    }
    delta.writers.merge(this.writers, known.writers)
    return delta
  }

  write(into: ByteWriter): void {
    into.integer(this.#byReplica.size)
    for (const replica of [...this.#byReplica.keys()].sort()) {
      into.text(replica)
      writeCounters(this.get(replica), into)
    }
    this.writers.write(into)
  }

  /** @throws DecodeError */
  static read(from: ByteReader): TopKState {
    const state = new TopKState()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      state.#byReplica.set(replica, readCounters(from))
    }
    state.writers.read(from)
    return state
  }
}

/** Adds up several sets of counters. Returns the items, most frequent first. */
export function sumCounters(all: Iterable<ItemCounters>): (CountEstimate & { readonly item: string })[] {
  const summaries = Array.from(all, ({ items }) => ({ items, unlisted: unlistedEstimate(items) }))
  const names = new Set(summaries.flatMap(({ items }) => [...items.keys()]))
  return [...names]
    .map((item) => {
      const estimates = summaries.map(({ items, unlisted }) => items.get(item) ?? unlisted)
      return { item, count: sumOf(estimates, 'count'), error: sumOf(estimates, 'error') }
    })
    .sort((a, b) => b.count - a.count || (a.item < b.item ? -1 : 1))
}

/** Returns the count estimate for an item that has no counter. The estimate is zero unless all counters are in use. */
export function unlistedEstimate(items: ReadonlyMap<string, CountEstimate>): CountEstimate {
  if (items.size < CAPACITY) return { count: 0, error: 0 }
  const count = items.get(rarestOf(items))?.count ?? 0
  return { count, error: count }
}

/** Returns the item with the lowest count. */
export function rarestOf(items: ReadonlyMap<string, CountEstimate>): string {
  let [rarest, minCount] = ['', Number.POSITIVE_INFINITY]
  for (const [item, { count }] of items) if (count < minCount) [rarest, minCount] = [item, count]
  return rarest
}

function sumOf(estimates: readonly CountEstimate[], field: keyof CountEstimate): number {
  return estimates.reduce((sum, estimate) => sum + estimate[field], 0)
}

function encodeCounters(counters: ItemCounters): string {
  const writer = new ByteWriter()
  writeCounters(counters, writer)
  return toHex(writer.toBytes())
}

function writeCounters({ total, items }: ItemCounters, into: ByteWriter): void {
  into.integer(total)
  into.integer(items.size)
  for (const item of [...items.keys()].sort()) {
    const { count, error } = items.get(item) as CountEstimate
    into.text(item)
    into.integer(count)
    into.integer(error)
  }
}

function readCounters(from: ByteReader): ItemCounters {
  const total = from.integer('the total count', 1)
  const items = new Map<string, CountEstimate>()
  let item: string | undefined
  for (let left = from.integer('the number of items', 1, CAPACITY); left > 0; left--) {
    item = from.nextText('an item', item)
    const count = from.integer('the count of an item', 1, total)
    items.set(item, { count, error: from.integer('the error of a count', 0, count) })
  }
  return { total, items }
}
