import type { FileSystem } from 'hearsay-common/io'
import { crc32 } from '../codec/index.ts'

const FILE_NAME = 'reserve'
const FILE_BYTES = 262_144
/** The file starts with this marker, which includes the format version, and one byte that is 1 if it has a gap. */
const MARKER = Uint8Array.of(0x68, 0x73, 0x72, 1)
const GAP_AT = MARKER.length
const ENTRIES_AT = GAP_AT + 1
/** Each entry starts with its length and its checksum. A length of zero ends the list. */
const ENTRY_HEADER_BYTES = 8

/**
 * Disk space that a durable replica sets aside in its folder. While the disk is full, the replica saves its peers'
 * changes here, by overwriting the file in place, and merges them when it is opened again. Otherwise a restart would
 * undo deletions that the application has seen.
 *
 * Errors are ignored: the file is written only while the storage is failing, which the replica reports.
 */
export class ReserveFile {
  readonly #files: FileSystem
  readonly #path: string
  #end = ENTRIES_AT
  #hasGap = false
  /** The changes that have not been written yet, as positions and bytes. */
  #pending: (readonly [position: number, bytes: Uint8Array])[] = []
  #writing: Promise<void> = Promise.resolve()

  constructor(files: FileSystem, folder: string) {
    this.#files = files
    this.#path = `${folder}/${FILE_NAME}`
  }

  /** Whether an entry did not fit. */
  get hasGap(): boolean {
    return this.#hasGap
  }

  /** Returns the saved entries, and creates the file if necessary. Call it once, while the folder is locked. */
  load(): Promise<Uint8Array[]> {
    return this.#load(true)
  }

  /** Like {@link load}, but never writes. */
  read(): Promise<Uint8Array[]> {
    return this.#load(false)
  }

  async #load(mayCreate: boolean): Promise<Uint8Array[]> {
    const bytes = new Uint8Array(FILE_BYTES)
    try {
      const isAllocated = (await this.#files.stat(this.#path))?.size === FILE_BYTES
      if (!isAllocated && !mayCreate) return []
      const file = await this.#files.open(this.#path, isAllocated ? 'r' : 'w')
      try {
        if (isAllocated) await file.read(bytes, 0)
        else {
          bytes.set(MARKER)
          await file.write(bytes, 0)
          await file.sync()
        }
      } finally {
        await file.close()
      }
    } catch {
      return []
    }
    return MARKER.every((byte, i) => bytes[i] === byte) ? this.#parse(bytes) : []
  }

  /** Saves an entry, or records a gap. @param share - The fraction of the file that may be used for it. */
  append(entry: Uint8Array, share = 1): void {
    if (this.#end + ENTRY_HEADER_BYTES + entry.length > share * FILE_BYTES) {
      if (!this.#hasGap) this.#write(GAP_AT, Uint8Array.of(1))
      this.#hasGap = true
      return
    }
    const framed = new Uint8Array(ENTRY_HEADER_BYTES + entry.length)
    const view = new DataView(framed.buffer)
    view.setUint32(0, entry.length)
    view.setUint32(4, crc32(entry))
    framed.set(entry, ENTRY_HEADER_BYTES)
    this.#write(this.#end, framed)
    this.#end += framed.length
  }

  /** Removes all entries. Call it once they are in the replica's storage. */
  clear(): void {
    if (this.#end > ENTRIES_AT || this.#hasGap) this.#write(GAP_AT, new Uint8Array(FILE_BYTES - GAP_AT))
    this.#end = ENTRIES_AT
    this.#hasGap = false
  }

  /** Resolves when all changes have been written. */
  flush(): Promise<void> {
    return this.#writing
  }

  #parse(bytes: Uint8Array): Uint8Array[] {
    const view = new DataView(bytes.buffer)
    const entries: Uint8Array[] = []
    this.#hasGap = bytes[GAP_AT] === 1
    for (let start = this.#end + ENTRY_HEADER_BYTES; start < FILE_BYTES; start = this.#end + ENTRY_HEADER_BYTES) {
      const entry = bytes.slice(start, start + view.getUint32(this.#end))
      if (entry.length === 0 || crc32(entry) !== view.getUint32(this.#end + 4)) break
      entries.push(entry)
      this.#end = start + entry.length
    }
    return entries
  }

  #write(position: number, bytes: Uint8Array): void {
    if (this.#pending.push([position, bytes]) > 1) return
    this.#writing = this.#writing.then(() => this.#writePending()).catch(() => {})
  }

  async #writePending(): Promise<void> {
    const writes = this.#pending.splice(0)
    const file = await this.#files.open(this.#path, 'r+')
    try {
      for (const [position, bytes] of writes) await file.write(bytes, position)
      await file.sync()
    } finally {
      await file.close()
    }
  }
}
