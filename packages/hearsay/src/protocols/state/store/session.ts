import { compareStamps } from '../clocks/stamp.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import type { CausalView } from './causal-view.ts'
import { type Cause, distinctCauses, MAX_CAUSES, placeOf, readCauses, writeCauses } from './causes.ts'
import type { StoreEntry, StoreWrite, WriteOptions } from './entry.ts'
import type { Sealed } from './record.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'
import type { LinkedChange } from './writer.ts'

/** The first byte of a token. */
const TOKEN_FORMAT = 1

/** What a {@link Session} needs of its store. */
export interface SessionHost {
  readonly view: CausalView
  /** The latest time that a stamp may have now, ms since 1970. */
  readonly latestMs: () => number
  readonly keys: (prefix: string) => Iterable<string>
  /** @throws StoreError `ERR_DAMAGED` */
  readonly read: (key: string) => Sealed | undefined
  readonly entryOf: (record: Sealed) => StoreEntry | undefined
  /** The versions that the application sees, or that it sees to be over. */
  readonly countingIn: (record: Sealed) => readonly Version[]
  readonly keepsAll: (key: string) => boolean
  /** What writes would change that follow from some others. @throws StoreError, RangeError */
  readonly changesBy: (writes: readonly StoreWrite[], causes: readonly Cause[]) => readonly LinkedChange[]
  readonly keep: (changes: readonly LinkedChange[], onDurable?: () => void) => void
  /** Calls back once something is so. @returns a function that ends the waiting */
  readonly once: (isSo: () => boolean, tell: () => void) => () => void
}

/**
 * One client's way into a store. It reads its own writes, never goes back, and never sees an effect without its causes:
 * what it writes is shown to other sessions, on every node, only with all that it had seen before. A client that changes
 * nodes takes its {@link token} along. Made by `Store.session`; guarantees and limits: README.md.
 */
export class Session {
  readonly #host: SessionHost
  /** What it has seen since its last write, and that write; each stands for all that it follows from. */
  readonly #causes = new Map<string, Cause>()
  /** What it has seen elsewhere, and is not here yet. */
  #awaited: readonly Cause[]
  /** The latest that it has seen, but had no room to remember. */
  #forgotten: Cause | undefined

  /** @throws DecodeError for a token that is none */
  constructor(host: SessionHost, token?: Uint8Array) {
    this.#host = host
    this.#awaited = token === undefined ? [] : causesIn(token, host.latestMs())
    for (const cause of this.#awaited) this.#causes.set(placeOf(cause), cause)
  }

  /**
   * Whether this node has all that the session has seen elsewhere. Before that it can neither be read nor written. It
   * mostly takes less than a second or two.
   */
  get isCaughtUp(): boolean {
    this.#awaited = this.#awaited.filter((cause) => !this.#host.view.has(cause))
    return this.#awaited.length === 0
  }

  /** Calls back once {@link isCaughtUp}, maybe before this returns. @returns a function that ends the waiting */
  onceCaughtUp(tell: () => void): () => void {
    return this.#host.once(() => this.isCaughtUp, tell)
  }

  /**
   * What another node must have before this client goes on there: 16 bytes and a key after a write, more after many
   * reads. To be given to `Store.session`; take it once the last write is durable.
   * @throws StoreError `ERR_TOO_MANY_CAUSES`
   */
  get token(): Uint8Array {
    const out = new ByteWriter()
    out.byte(TOKEN_FORMAT)
    writeCauses(this.#allCauses(), out)
    return out.written()
  }

  /** @throws StoreError `ERR_NOT_CAUGHT_UP`, `ERR_DAMAGED` */
  get(key: string): StoreEntry | undefined {
    this.#checkCaughtUp()
    const record = this.#host.read(key)
    return record && this.#read(record)
  }

  /** All keys with a prefix that are there, in order. What is damaged is left out. @throws StoreError `ERR_NOT_CAUGHT_UP` */
  *entries(prefix = ''): Generator<[key: string, entry: StoreEntry]> {
    this.#checkCaughtUp()
    for (const key of [...this.#host.keys(prefix)]) {
      const record = this.#host.view.read(key)
      const entry = record && this.#read(record)
      if (entry !== undefined) yield [key, entry]
    }
  }

  /** As `Store.set`. @throws StoreError also `ERR_NOT_CAUGHT_UP`, `ERR_TOO_MANY_CAUSES`; then nothing is written */
  set(key: string, value: Uint8Array, options: WriteOptions = {}, onDurable?: () => void): void {
    this.batch([{ ...options, key, value }], onDurable)
  }

  /** As `Store.delete`. For the rest see {@link set}. */
  delete(key: string, onDurable?: () => void): void {
    this.batch([{ key, value: undefined }], onDurable)
  }

  /** Several writes at once: every session sees all of them or none, on every node. For the rest see {@link set}. */
  batch(writes: readonly StoreWrite[], onDurable?: () => void): void {
    this.#checkCaughtUp()
    const changes = this.#host.changesBy(writes, this.#allCauses())
    if (changes.length > 0) this.#causes.clear()
    for (const { key, shown } of changes) this.#see(key, shown.versions.slice(0, 1))
    this.#host.keep(changes, onDurable)
  }

  #read(record: Sealed): StoreEntry | undefined {
    this.#see(record.key, this.#host.countingIn(record))
    return this.#host.entryOf(record)
  }

  /** What was seen stands for its own causes, which need not be named any more. */
  #see(key: string, versions: readonly Version[]): void {
    for (const cause of versions.flatMap(({ causes = [] }) => causes)) {
      const known = this.#causes.get(placeOf(cause))
      if (known !== undefined && compareStamps(known.stamp, cause.stamp) <= 0) this.#causes.delete(placeOf(cause))
    }
    for (const version of versions)
      for (const cause of this.#host.view.namesOf(key, version, this.#host.keepsAll(key))) this.#add(cause)
  }

  #add(cause: Cause): void {
    const { view } = this.#host
    if (view.isOld(cause)) return
    const place = placeOf(cause)
    if (this.#causes.size >= MAX_CAUSES && !this.#causes.has(place)) this.#dropOld()
    if (this.#causes.size < MAX_CAUSES || this.#causes.has(place)) this.#causes.set(place, cause)
    else if (this.#forgotten === undefined || compareStamps(cause.stamp, this.#forgotten.stamp) > 0)
      this.#forgotten = cause
  }

  #dropOld(): void {
    for (const [place, cause] of this.#causes) if (this.#host.view.isOld(cause)) this.#causes.delete(place)
  }

  #allCauses(): readonly Cause[] {
    if (this.#forgotten !== undefined && !this.#host.view.isOld(this.#forgotten))
      throw new StoreError(
        'ERR_TOO_MANY_CAUSES',
        `this session has read more than ${MAX_CAUSES} recent writes since its own last one; read what does not matter for the next write through the store itself`,
      )
    this.#forgotten = undefined
    this.#dropOld()
    return distinctCauses([...this.#causes.values()])
  }

  #checkCaughtUp(): void {
    if (!this.isCaughtUp)
      throw new StoreError(
        'ERR_NOT_CAUGHT_UP',
        `this node lacks ${this.#awaited.length} writes that the session has seen elsewhere, such as one of ${this.#awaited[0]?.key}; wait until they are here`,
      )
  }
}

function causesIn(token: Uint8Array, latestMs: number): readonly Cause[] {
  const reader = new ByteReader(token, latestMs)
  const format = reader.byte('the format of a token')
  if (format !== TOKEN_FORMAT) reader.refuse(`tokens of format ${format} are not known here`)
  const causes = readCauses(reader)
  reader.end()
  return causes
}
