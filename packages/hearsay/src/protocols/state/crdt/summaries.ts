import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import type { State } from './crdt.ts'

/** Items that one replica counts at most; an item is counted wrongly by at most a 256th of all. Our choice. */
export const CAPACITY = 256

/** What is known of an item: it came `count` times at most, and `count - error` times at least. */
export interface Estimate {
  readonly count: number
  readonly error: number
}

/** One replica's counts. It is never changed, but replaced by a later one. */
export interface Summary {
  /** How often anything was added: it rises with every change, so it is the version too. */
  readonly total: number
  readonly items: ReadonlyMap<string, Estimate>
}

const NOTHING: Summary = { total: 0, items: new Map() }

/** The summary of each replica; only its replica makes new ones. */
export class Summaries implements State<Summaries> {
  readonly #byReplica = new Map<string, Summary>()

  get(replica: string): Summary {
    return this.#byReplica.get(replica) ?? NOTHING
  }

  all(): Iterable<Summary> {
    return this.#byReplica.values()
  }

  /** Takes a later summary in place of an earlier one. @returns whether it is later */
  replace(replica: string, summary: Summary): boolean {
    const isLater = summary.total > this.get(replica).total
    if (isLater) this.#byReplica.set(replica, summary)
    return isLater
  }

  merge(other: Summaries): boolean {
    let isNew = false
    for (const [replica, summary] of other.#byReplica) isNew = this.replace(replica, summary) || isNew
    return isNew
  }

  writeOutline(into: ByteWriter): void {
    this.write(into)
  }

  since(outline: ByteReader): Summaries {
    const known = Summaries.read(outline)
    const news = new Summaries()
    for (const [replica, summary] of this.#byReplica) {
      if (summary.total > known.get(replica).total) news.replace(replica, summary)
    }
    return news
  }

  write(into: ByteWriter): void {
    into.integer(this.#byReplica.size)
    for (const replica of [...this.#byReplica.keys()].sort()) {
      into.text(replica)
      writeSummary(this.get(replica), into)
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): Summaries {
    const summaries = new Summaries()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      summaries.#byReplica.set(replica, readSummary(from))
    }
    return summaries
  }
}

function writeSummary({ total, items }: Summary, into: ByteWriter): void {
  into.integer(total)
  into.integer(items.size)
  for (const item of [...items.keys()].sort()) {
    const { count, error } = items.get(item) as Estimate
    into.text(item)
    into.integer(count)
    into.integer(error)
  }
}

function readSummary(from: ByteReader): Summary {
  const total = from.integer('how much was counted', 1)
  const items = new Map<string, Estimate>()
  let item: string | undefined
  for (let left = from.integer('the number of items', 1, CAPACITY); left > 0; left--) {
    item = from.nextText('an item', item)
    const count = from.integer('the count of an item', 1, total)
    items.set(item, { count, error: from.integer('the error of a count', 0, count) })
  }
  return { total, items }
}
