import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import type { CrdtState } from './crdt.ts'

/** The number of counters per replica. A count is off by at most 1/256 of the total. */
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
export class TopKState implements CrdtState<TopKState> {
  readonly #byReplica = new Map<string, ItemCounters>()

  get(replica: string): ItemCounters {
    return this.#byReplica.get(replica) ?? EMPTY
  }

  all(): Iterable<ItemCounters> {
    return this.#byReplica.values()
  }

  /** Replaces a replica's counters if the given ones are newer. Returns whether they were. */
  replace(replica: string, counters: ItemCounters): boolean {
    const isLater = counters.total > this.get(replica).total
    if (isLater) this.#byReplica.set(replica, counters)
    return isLater
  }

  merge(other: TopKState): boolean {
    let isNew = false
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
    return delta
  }

  write(into: ByteWriter): void {
    into.integer(this.#byReplica.size)
    for (const replica of [...this.#byReplica.keys()].sort()) {
      into.text(replica)
      writeCounters(this.get(replica), into)
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): TopKState {
    const state = new TopKState()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      state.#byReplica.set(replica, readCounters(from))
    }
    return state
  }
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
