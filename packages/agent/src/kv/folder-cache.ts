import { BoundedMap } from 'hearsay-common'
import type { StrongRange } from 'hearsay/unstable/admin'
import { entryText, type KvEntry } from './entry.ts'
import { PrefixMap } from './prefix-map.ts'

/** Where a {@link FolderCache} reads what it lacks. */
export interface EntrySource {
  get(key: string): KvEntry | undefined
  /** Yields the entries under a prefix, sorted by key. */
  list(prefix: string): Iterable<KvEntry>
}

/** All entries under a prefix. */
interface Folder {
  readonly prefix: string
  /** Sorted by key. */
  readonly entries: KvEntry[]
  /** The keys that must be read again before `entries` is used. */
  readonly changed: Set<string>
  bytes: number
}

const MAX_BYTES = 32 << 20
const MAX_FOLDERS = 1024
/** The limits for the keys that are read outside any folder. */
const MAX_KEYS = 2048
const MAX_KEY_ENTRY_BYTES = 4096
const ENTRY_OVERHEAD_BYTES = 300
/** A folder is dropped once this many of its keys, and a quarter of them all, have changed without a read. */
const MIN_CHANGES = 16

/**
 * Keeps the folders that were listed most recently, so that the next listing reads and encodes only the keys that have
 * changed. It also keeps small entries that were read singly. A key is cached in at most one place, so no read returns an
 * older value than the read before it.
 */
export class FolderCache {
  readonly #source: EntrySource
  readonly #maxBytes: number
  /** The least recently listed folder comes first. */
  readonly #folders = new PrefixMap<Folder>()
  #keys = new BoundedMap<string, KvEntry>(MAX_KEYS)
  #bytes = 0
  /** The result of the latest read, until a key changes. */
  #latest: { readonly isKey: boolean; readonly name: string; readonly entries: readonly KvEntry[] } | undefined

  constructor(source: EntrySource, maxBytes: number = MAX_BYTES) {
    this.#source = source
    this.#maxBytes = maxBytes
  }

  /**
   * Returns the entries in a range, sorted by key. Consecutive reads of a range, such as those of its watchers, get the
   * same array, and so can share one response body.
   */
  read(range: StrongRange): readonly KvEntry[] {
    const isKey = 'key' in range
    const name = isKey ? range.key : range.prefix
    if (this.#latest?.name === name && this.#latest.isKey === isKey) return this.#latest.entries
    this.#latest = undefined
    const entries = isKey ? this.#get(name) : this.#list(name)
    if (isKey || this.#folders.matching(name).length > 0) this.#latest = { isKey, name, entries }
    return entries
  }

  /** Reports that a key was written or deleted. */
  onChange(key: string): void {
    if (key.startsWith(this.#latest?.name ?? '')) this.#latest = undefined
    this.#keys.delete(key)
    for (const folder of this.#folders.matching(key))
      if (folder.changed.add(key).size > Math.max(MIN_CHANGES, folder.entries.length / 4)) this.#drop(folder)
  }

  /** Forgets everything. */
  clear(): void {
    this.#latest = undefined
    this.#keys = new BoundedMap(MAX_KEYS)
    for (const folder of this.#folders.values()) this.#drop(folder)
  }

  #get(key: string): KvEntry[] {
    const [folder] = this.#folders.matching(key)
    const cached =
      folder?.changed.has(key) === false ? folder.entries[positionOf(folder.entries, key)] : this.#keys.get(key)
    if (cached?.key === key) return [cached]
    const stored = this.#source.get(key)
    if (stored === undefined) return []
    const isSmall = sizeOf(stored) <= MAX_KEY_ENTRY_BYTES
    const entry = isSmall ? new CachedEntry(stored) : stored
    if (folder !== undefined)
      this.onChange(key) // the source may have it before the change is reported
    else if (isSmall) this.#keys.set(key, entry)
    return [entry]
  }

  #list(prefix: string): KvEntry[] {
    const [known] = this.#folders.matching(prefix)
    const folder = known !== undefined && this.#refresh(known) ? known : this.#load(prefix)
    const start = positionOf(folder.entries, prefix)
    let end = start
    while (folder.entries[end]?.key.startsWith(prefix) === true) end++
    const entries = folder.entries.slice(start, end)
    if (folder.bytes > this.#maxBytes) return entries
    for (const oldest of this.#folders.values()) {
      if (this.#bytes + folder.bytes <= this.#maxBytes && this.#folders.size < MAX_FOLDERS) break
      this.#drop(oldest)
    }
    this.#folders.set(folder.prefix, folder)
    this.#bytes += folder.bytes
    return entries
  }

  #load(prefix: string): Folder {
    for (const inner of this.#folders.values()) if (inner.prefix.startsWith(prefix)) this.#drop(inner)
    for (const key of this.#keys.keys()) if (key.startsWith(prefix)) this.#keys.delete(key)
    const folder: Folder = { prefix, entries: [], changed: new Set(), bytes: 2 * prefix.length }
    for (const entry of this.#source.list(prefix)) {
      folder.bytes += sizeOf(entry)
      folder.entries.push(folder.bytes > this.#maxBytes ? entry : new CachedEntry(entry))
    }
    return folder
  }

  /** Takes a folder out of the cache, and reads its changed keys. Returns false if one of them is unreadable. */
  #refresh(folder: Folder): boolean {
    const { entries, changed } = folder
    this.#drop(folder)
    for (const key of changed) {
      let entry: KvEntry | undefined
      try {
        entry = this.#source.get(key)
      } catch {
        return false // a listing skips a corrupt record, and reports any other error
      }
      const at = positionOf(entries, key)
      const added = entry === undefined ? [] : [new CachedEntry(entry)]
      const [removed] = entries.splice(at, Number(entries[at]?.key === key), ...added)
      folder.bytes += sizeOf(entry) - sizeOf(removed)
    }
    changed.clear()
    return true
  }

  #drop(folder: Folder): void {
    if (this.#folders.delete(folder.prefix)) this.#bytes -= folder.bytes
  }
}

/** An entry that remembers its JSON. It keeps its value as a string, because a buffer may hold on to a larger one. */
class CachedEntry implements KvEntry {
  readonly key: string
  readonly flags: bigint
  readonly lockIndex: number
  readonly session: string
  readonly createIndex: number
  readonly modifyIndex: number
  readonly #value: string
  #text: string | undefined

  constructor({ key, flags, lockIndex, session, createIndex, modifyIndex, value }: KvEntry) {
    this.key = key
    this.flags = flags
    this.lockIndex = lockIndex
    this.session = session
    this.createIndex = createIndex
    this.modifyIndex = modifyIndex
    this.#value = value.toString('latin1')
  }

  get value(): Buffer {
    return Buffer.from(this.#value, 'latin1')
  }

  get text(): string {
    return (this.#text ??= entryText(this))
  }
}

/** Estimates the memory of a cached entry, with its JSON. */
function sizeOf(entry: KvEntry | undefined): number {
  return entry === undefined ? 0 : ENTRY_OVERHEAD_BYTES + 2 * entry.key.length + Math.ceil(2.4 * entry.value.length)
}

/** Returns the position of the first entry whose key is not below `key`. */
function positionOf(entries: readonly KvEntry[], key: string): number {
  let low = 0
  for (let high = entries.length; low < high; ) {
    const middle = (low + high) >>> 1
    if ((entries[middle] as KvEntry).key < key) low = middle + 1
    else high = middle
  }
  return low
}
