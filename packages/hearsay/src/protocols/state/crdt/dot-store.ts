import { CausalContext, type Dot } from '../clocks/causal-context.ts'
import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import { type PlainValue, readValue, writeValue } from '../encoding/plain-value.ts'
import type { State } from './crdt.ts'
import { type Entry, type Path, PathTree } from './path-tree.ts'

/** Steps of a path, that no peer can exhaust our stack: 31 maps in one another. Our choice. */
const MAX_STEPS = 64

/**
 * Everything that can be added and removed, in one state: entries that changes have put somewhere, and the changes that
 * were seen. An entry whose change was seen but which is not there was removed: so no tombstones are kept (the causal
 * δ-CRDTs of Almeida, Shoker and Baquero, JPDC 2018, section 7; their nested dot stores are one flat store with paths here).
 */
export class DotStore implements State<DotStore> {
  /** The changes that were seen. */
  readonly context: CausalContext = new CausalContext()
  readonly #entries = new Map<string, Map<number, Entry>>()
  readonly #tree = new PathTree()
  #size = 0

  /** What stands right at a path. */
  at(path: Path): readonly Entry[] {
    return this.#tree.at(path)
  }

  /** How paths go on behind this one. */
  names(path: Path): PlainValue[] {
    return this.#tree.names(path)
  }

  /** The changes that put what stands at a path or below. */
  dotsUnder(path: Path): CausalContext {
    return contextOf(this.#tree.under(path))
  }

  /** The change by which a replica puts a value somewhere, in place of what it has seen. */
  putting(replica: string, path: Path, value: PlainValue, seen: CausalContext): DotStore {
    const delta = this.removing(seen)
    const n = Math.max(this.context.latest(replica), seen.latest(replica)) + 1
    delta.#insert({ replica, n, path, value })
    return delta
  }

  /** The change that removes what was seen. */
  removing(seen: CausalContext): DotStore {
    const delta = new DotStore()
    delta.context.merge(seen)
    return delta
  }

  merge(other: DotStore): boolean {
    const gone = [...this.#removedBy(other)]
    const news = [...other.#all()].filter((entry) => !this.context.has(entry))
    for (const entry of gone) this.#delete(entry)
    for (const entry of news) this.#insert(entry)
    return this.context.merge(other.context) || gone.length > 0 || news.length > 0
  }

  /** Which changes were seen, and which of them still stand: a few bytes for each run, however many entries there are. */
  writeOutline(into: ByteWriter): void {
    const standing = contextOf(this.#all())
    const replicas = this.context.replicas()
    into.integer(replicas.length)
    for (const replica of replicas) {
      into.text(replica)
      this.context.writeRuns(replica, into)
      standing.writeRuns(replica, into)
    }
  }

  since(outline: ByteReader): DotStore {
    const [seen, standing] = readOutline(outline)
    const delta = this.removing(this.context.without(seen))
    delta.context.merge(standing.without(contextOf(this.#all())).within(this.context))
    for (const entry of this.#all()) if (!seen.has(entry)) delta.#insert(entry)
    return delta
  }

  write(into: ByteWriter): void {
    const replicas = this.context.replicas()
    into.integer(replicas.length)
    for (const replica of replicas) {
      into.text(replica)
      this.context.writeRuns(replica, into)
      const entries = [...(this.#entries.get(replica)?.values() ?? [])].sort((a, b) => a.n - b.n)
      into.integer(entries.length)
      for (const [i, entry] of entries.entries()) writeEntry(entry, entries[i - 1]?.n ?? 0, into)
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): DotStore {
    const store = new DotStore()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      store.context.readRuns(replica, from)
      store.#readEntries(replica, from)
    }
    return store
  }

  #readEntries(replica: string, from: ByteReader): void {
    let n = 0
    for (let left = from.count('entries'); left > 0; left--) {
      n += from.integer('the number of a change', 1)
      if (!this.context.has({ replica, n })) from.refuse('an entry is of a change that was not seen')
      this.#insert({ replica, n, ...readPlace(from) })
    }
  }

  *#all(): Generator<Entry> {
    for (const entries of this.#entries.values()) yield* entries.values()
  }

  #get({ replica, n }: Dot): Entry | undefined {
    return this.#entries.get(replica)?.get(n)
  }

  /** What stands here but was removed there. A small change is looked through rather than all that stands here. */
  *#removedBy(other: DotStore): Generator<Entry> {
    for (const dot of other.context.size < this.#size ? other.context.dots() : this.#all()) {
      const entry = this.#get(dot)
      if (entry !== undefined && other.context.has(dot) && other.#get(dot) === undefined) yield entry
    }
  }

  #insert(entry: Entry): void {
    const { replica, n } = entry
    const entries = this.#entries.get(replica)
    if (entries === undefined) this.#entries.set(replica, new Map([[n, entry]]))
    else entries.set(n, entry)
    this.context.add(replica, n)
    this.#tree.insert(entry)
    this.#size++
  }

  #delete(entry: Entry): void {
    this.#entries.get(entry.replica)?.delete(entry.n)
    this.#tree.remove(entry)
    this.#size--
  }
}

/** The changes that put these entries. */
export function contextOf(entries: Iterable<Entry>): CausalContext {
  const context = new CausalContext()
  for (const { replica, n } of entries) context.add(replica, n)
  return context
}

function readOutline(from: ByteReader): [seen: CausalContext, standing: CausalContext] {
  const [seen, standing] = [new CausalContext(), new CausalContext()]
  let replica: string | undefined
  for (let left = from.count('replicas'); left > 0; left--) {
    replica = from.nextText('a replica', replica)
    seen.readRuns(replica, from)
    standing.readRuns(replica, from)
  }
  return [seen, standing]
}

function writeEntry({ n, path, value }: Entry, previous: number, into: ByteWriter): void {
  into.integer(n - previous)
  into.integer(path.length)
  for (const step of path) writeValue(step, into)
  writeValue(value, into)
}

function readPlace(from: ByteReader): Pick<Entry, 'path' | 'value'> {
  const path: PlainValue[] = []
  for (let left = from.integer('the length of a path', 0, MAX_STEPS); left > 0; left--) path.push(readValue(from))
  return { path, value: readValue(from) }
}
