import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { eachId, ItemSet } from '../reconcile/items/item-set.ts'
import { areEqual } from '../reconcile/words.ts'
import { certificateOf, endOf, hasValue } from './life.ts'
import { isLinked, keyIn, seal, type Sealed, unseal } from './record.ts'
import { SortedList } from './sorted-list.ts'
import type { RecordStorage } from './storage.ts'

/** What becomes of one key's record; undefined where there is none. */
export interface Change {
  readonly key: string
  readonly before: Sealed | undefined
  readonly after: Sealed | undefined
  /** Of a write through a session: what sessions see until all that is in `after` can be shown. */
  readonly shown?: Sealed
}

/** When something is to be done about a record. */
interface Deadline {
  readonly atMs: number
  readonly key: string
}

/** When this node was last in touch with the others, ms since 1970; 0 if never. */
export interface Contact {
  /** What others had until then is known here. */
  readonly heardUntilMs: number
  /** What was written here until then is known to others. */
  readonly sharedUntilMs: number
}

/** What {@link Records} needs beside a storage. */
export interface RecordsOptions {
  /** The time of day, ms since 1970. */
  readonly wallMs: () => number
  /** How long a certificate is kept once it is over. */
  readonly dormantMs: number
  /** Told of a record in the storage that is not as it was written. */
  readonly onDamage: (key: string, reason: string) => void
}

/** Where the layer keeps a note of its own; no record has this key. */
const OWN_KEY = ''

/**
 * The records of this node: in the storage, and by their ids in the set that is compared with others. What is over is in
 * the storage alone (dormant), and in the end gone.
 */
export class Records {
  readonly set: ItemSet = new ItemSet()
  readonly #storage: RecordStorage
  readonly #options: RecordsOptions
  /** Keys by their records' ids. */
  readonly #keys = new Map<string, string>()
  readonly #damaged = new Set<string>()
  /** By key the last write that can be read and does not count yet. */
  readonly #unflushed = new Map<string, Change>()
  readonly #deadlines = new SortedList<Deadline>(
    (a, b) => a.atMs - b.atMs || (a.key === b.key ? 0 : a.key < b.key ? -1 : 1),
  )
  #contact: Contact = { heardUntilMs: 0, sharedUntilMs: 0 }
  #size = 0
  /** Undefined while it must be counted anew. */
  #valued: number | undefined = 0

  constructor(storage: RecordStorage, options: RecordsOptions) {
    this.#storage = storage
    this.#options = options
  }

  /** Reads all that is stored. @returns the keys of records that say what they follow from */
  load(): string[] {
    const linked: string[] = []
    this.#contact = this.#storedContact()
    for (const key of this.keys('')) {
      const record = this.read(key)
      this.#size++
      if (record !== undefined) this.#enter(record)
      if (record !== undefined && isLinked(record)) linked.push(key)
    }
    return linked
  }

  /** Records that are stored, dormant ones too. */
  get size(): number {
    return this.#size
  }

  /** Keys that have a value, as far as time has been heeded. */
  get valued(): number {
    return (this.#valued ??= [...this.keys('')].filter((key) => this.#isValued(this.read(key))).length)
  }

  /** Whether what is stored of a key cannot be read. Others may bring it back. */
  isDamaged(key: string): boolean {
    return this.#damaged.has(key)
  }

  /** Undefined if there is none, or it is damaged. */
  read(key: string): Sealed | undefined {
    const bytes = this.#damaged.has(key) ? undefined : this.#storage.get(key)
    try {
      return bytes === undefined ? undefined : unseal(bytes)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#onDamage(key, error.message)
      return undefined
    }
  }

  /** Whether exactly this is stored. Most of what is passed on comes more than once: this is cheaper than a hash. */
  holds(record: Uint8Array): boolean {
    const stored = this.#storage.get(keyIn(record) ?? OWN_KEY)
    return stored?.length === record.length && areEqual(stored, record)
  }

  /** The keys of all records that begin with a prefix, in order. */
  *keys(prefix: string): Generator<string> {
    for (const key of this.#storage.keys(prefix)) if (key !== OWN_KEY) yield key
  }

  /** The key whose record has an id, or had it before it changed. */
  keyOf(id: Uint8Array): string | undefined {
    return this.#keys.get(textOf(id))
  }

  /** The record that has an id, or a later one of the same key. */
  byId(id: Uint8Array): Sealed | undefined {
    const key = this.keyOf(id)
    return key === undefined ? undefined : this.read(key)
  }

  /** The same as it is stored, whether it can be read or not. */
  bytesById(id: Uint8Array): Uint8Array | undefined {
    const key = this.#keys.get(textOf(id))
    return key === undefined ? undefined : this.#storage.get(key)
  }

  /** Writes changes together. They count, and `onDurable` is called, once they would survive a crash. */
  write(changes: readonly Change[], onDurable: () => void): void {
    for (const { key, before, after } of changes) {
      const wasThere = this.#damaged.delete(key) || before !== undefined
      this.#size += Number(after !== undefined) - Number(wasThere)
    }
    const batch = changes.map(({ key, after }) => [key, after?.bytes] as const)
    for (const change of changes) this.#unflushed.set(change.key, change)
    this.#storage.write(batch, () => {
      for (const change of changes) {
        this.#replace(change)
        if (this.#unflushed.get(change.key) === change) this.#unflushed.delete(change.key)
      }
      onDurable()
    })
  }

  /** Calls back once all that was written before would survive a crash. */
  whenFlushed(tell: () => void): void {
    if (this.#unflushed.size === 0) tell()
    else this.write([], tell)
  }

  /** A record that others have too counts again if it was held to be over by a clock that has been set back since. */
  refresh(record: Sealed): void {
    if (this.set.has({ time: 0, id: record.id }) || this.#unflushed.has(record.key)) return
    this.#enter(record)
  }

  /** What time makes of the records: values that are over go, and at last their certificates. */
  age(): Change[] {
    const now = this.#options.wallMs()
    const due: Sealed[] = []
    for (let next = this.#deadlines.first; next !== undefined && next.atMs <= now; next = this.#deadlines.first) {
      this.#deadlines.delete(next)
      const record = this.read(next.key)
      if (record !== undefined) due.push(record)
    }
    return due.flatMap((record) => this.#ageOf(record, now))
  }

  get contact(): Contact {
    return this.#contact
  }

  set contact(contact: Contact) {
    this.#contact = contact
    const value = new ByteWriter()
    value.integer(contact.heardUntilMs)
    value.integer(contact.sharedUntilMs)
    const stamp = { wallMs: 0, logical: 0, node: 0 }
    const version = { stamp, untilMs: Number.POSITIVE_INFINITY, value: value.written() }
    const { bytes } = seal({ key: OWN_KEY, versions: [version], seen: [stamp] })
    this.#storage.write([[OWN_KEY, bytes]], () => undefined)
  }

  #storedContact(): Contact {
    const value = this.read(OWN_KEY)?.versions[0]?.value
    if (value === undefined) return this.#contact
    const reader = new ByteReader(value)
    return { heardUntilMs: reader.integer('a time'), sharedUntilMs: reader.integer('a time') }
  }

  #ageOf(record: Sealed, now: number): Change[] {
    const end = endOf(record)
    if (now >= end + this.#options.dormantMs) return [{ key: record.key, before: record, after: undefined }]
    this.#replace({ key: record.key, before: record, after: record })
    return now >= end && hasValue(record) ? [{ key: record.key, before: record, after: certificateOf(record) }] : []
  }

  #replace({ before, after }: Change): void {
    if (before !== undefined) this.#leave(before)
    if (after !== undefined) this.#enter(after)
  }

  #enter({ key, id, versions }: Sealed): void {
    const end = endOf({ versions })
    const isOver = end <= this.#options.wallMs()
    if (!isOver) {
      if (this.set.add({ time: 0, id })) this.#count(versions, 1)
      this.#keys.set(textOf(id), key)
    }
    if (end === Number.POSITIVE_INFINITY) return
    const isDone = isOver && !hasValue({ versions })
    this.#deadlines.add({ atMs: isDone ? end + this.#options.dormantMs : end, key })
  }

  #leave({ key, id, versions }: Sealed): void {
    const end = endOf({ versions })
    if (this.set.delete({ time: 0, id })) this.#count(versions, -1)
    this.#keys.delete(textOf(id))
    this.#deadlines.delete({ atMs: end, key })
    this.#deadlines.delete({ atMs: end + this.#options.dormantMs, key })
  }

  #count(versions: Sealed['versions'], by: number): void {
    if (this.#valued !== undefined && hasValue({ versions })) this.#valued += by
  }

  #isValued(record: Sealed | undefined): boolean {
    return record !== undefined && this.set.has({ time: 0, id: record.id }) && hasValue(record)
  }

  /** It is taken out of the set, so that it is found missing, and fetched. Whether it had a value nobody knows. */
  #onDamage(key: string, reason: string): void {
    this.#damaged.add(key)
    this.#valued = undefined
    for (const id of eachId(this.set.ids())) {
      if (this.#keys.get(textOf(id)) !== key) continue
      this.set.delete({ time: 0, id })
      this.#keys.delete(textOf(id))
    }
    this.#options.onDamage(key, reason)
  }
}

/** One character for each byte: the shortest text that tells ids apart. */
function textOf(id: Uint8Array): string {
  return String.fromCharCode(...id)
}
