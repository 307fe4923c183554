import { badOption, ByteReader, ByteWriter, DecodeError, errorMessage, HearsayError, type Steps } from 'hearsay-common'
import { verified, withChecksum } from '../../codec/index.ts'
import type { RecordStorage, StorageWrite } from '../../core/record-storage.ts'
import { RowKeys } from '../../core/row-keys.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import type { ReplicaFolder } from '../../plugin-api/replica-folder.ts'
import { ReserveFile } from '../../plugin-api/reserve-file.ts'
import { runInTurns } from '../../plugin-api/turn.ts'
import { PieceSet } from './protocol/piece-set.ts'
import { encodePieces, PieceError, verifyPieces } from './protocol/pieces.ts'
import type { SavedValue, ValueJournal } from './protocol/ports.ts'
import { type Crdt, type CrdtState, decodeState, encodeState } from './protocol/types/crdt.ts'

/** The format version. The format is described in docs/internals/wire.md. */
const FORMAT_VERSION = 1
/** The folder format version in strict mode, where the rows hold signed deltas. */
const SIGNED_VERSION = 2
const HEADER_KEY = '\0crdt'
const ROW_KEYS = new RowKeys(`${HEADER_KEY}/`, 14)
/** The approximate storage overhead of a row, in bytes. */
const ROW_COST = 64
/** A snapshot replaces the delta log once the log is larger than both this size and the last snapshot. */
const MIN_COMPACTION_BYTES = 65_536

/** A folder's header. It says which value the folder belongs to, and which rows hold the value's state. */
interface Header {
  version: number
  readonly name: string
  readonly kind: string
  /** The number of the first storage row. The rows start with an optional snapshot, and continue with deltas. */
  first: number
  /** The number of the last row, plus one. */
  next: number
}

/** Says which folders a replica can merge. */
export interface ValueIdentity {
  readonly name: string
  readonly kind: string
  readonly isStrict: boolean
}

/**
 * Returns the snapshot and the deltas in the rows of another member's folder.
 * @throws {Error} If a row is damaged, or the folder has another value or format.
 */
export function savedDeltas(
  rows: ReadonlyMap<string, Uint8Array>,
  { name, kind, isStrict }: ValueIdentity,
): Uint8Array[] {
  const header = readHeader({ get: (key) => rows.get(key), entries: () => rows }, 'on that member')
  if (header === undefined || header.first === header.next) return []
  if (header.name !== name || header.kind !== kind) throw new Error('it holds another value')
  if (isStrict && header.version !== SIGNED_VERSION)
    throw new Error('it was written before strict mode, so its member must open it once')
  if (!isStrict && header.version !== FORMAT_VERSION) throw new Error('it was written in strict mode')
  const deltas: Uint8Array[] = []
  for (let row = header.first; row < header.next; row++)
    deltas.push(verified(rows.get(ROW_KEYS.keyOf(row)), `row ${row}`))
  return deltas
}

/** The state of a CRDT in a data folder: a snapshot, followed by a log of deltas. */
export class ValueFolder<S extends CrdtState<S>> implements ValueJournal {
  readonly path: string
  /** The current storage error, or undefined if the storage works. */
  failure: HearsayError | undefined
  readonly storage: ClosableStorage
  readonly #context: PluginContext
  readonly #header: Header
  #content: SavedValue<S> | undefined
  readonly #reserve: ReserveFile
  /** The deltas that are being written. If the storage fails, they go to the reserve file. */
  readonly #saving = new Set<Uint8Array>()
  readonly #waiting: { readonly writes: number; readonly callback: () => void }[] = []
  #snapshotBytes = 0
  #logBytes = 0
  #writes = 0
  #savedWrites = 0
  /** The replica that could not be saved because the storage failed. It is saved when the storage recovers. */
  #unsaved: { encode(): Uint8Array } | undefined
  #closing: Promise<void> | undefined

  /**
   * Reads a folder, or creates it. A folder with invalid contents is left unmodified.
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_CORRUPT`, `ERR_UNSUPPORTED`, or an error of `place.open()`.
   */
  static async open<S extends CrdtState<S>>(
    context: PluginContext,
    place: ReplicaFolder,
    name: string,
    type: Crdt<S, unknown>,
  ): Promise<ValueFolder<S>> {
    const { path } = place
    let folder: ValueFolder<S> | undefined
    const storage = await place.open((error) => folder && folder.#fail(error))
    try {
      const opened = new ValueFolder(context, path, storage, name, type)
      folder = opened
      const pause = (): Promise<void> => new Promise((resolve) => context.host.defer(resolve))
      await runInTurns(context.host, opened.#load(type), pause)
      await runInTurns(context.host, opened.#loadUnsaved(type, await opened.#reserve.load()), pause)
      await new Promise<void>((resolve) => opened.whenSaved(resolve))
      if (opened.failure !== undefined) throw opened.failure
      opened.#reserve.clear()
      return opened
    } catch (error) {
      await storage.close?.()
      if (error instanceof PieceError && !error.isForgery)
        throw badOption(`cannot read the folder ${path}: ${error.message}; add its operator or allow-list entry`)
      if (!(error instanceof DecodeError || error instanceof PieceError)) throw error
      const advice = 'restore a backup, or move the folder away to sync the value from a peer'
      throw new HearsayError(
        'ERR_CORRUPT',
        `the folder ${path} of value "${name}" is damaged (${error.message}): ${advice}`,
      )
    }
  }

  private constructor(
    context: PluginContext,
    path: string,
    storage: ClosableStorage,
    name: string,
    type: Crdt<S, unknown>,
  ) {
    this.#context = context
    this.path = path
    this.storage = storage
    this.#reserve = new ReserveFile(context.host.files, storage.copy?.folder ?? path)
    const stored = readHeader(storage, path)
    const pieces = context.trust && new PieceSet(type, { signatures: context.trust, name })
    const version = pieces ? SIGNED_VERSION : FORMAT_VERSION
    this.#content = { state: new type.State(), pieces }
    this.#header = stored ?? { version, name, kind: type.kind, first: 0, next: 0 }
    if (this.#header.version > version)
      throw new HearsayError('ERR_UNSUPPORTED', `the folder ${path} was written in strict mode: set the strict option`)
    if (stored === undefined) this.#write([])
    else if (stored.name !== name || stored.kind !== type.kind)
      throw badOption(
        `the folder ${path} holds the value "${stored.name}" (${stored.kind}), not "${name}" (${type.kind}): give each value its own folder`,
      )
  }

  /** Returns the state that was loaded. Call it once: the replica takes the state over. */
  takeContent(): SavedValue<S> {
    const content = this.#content as SavedValue<S>
    this.#content = undefined
    return content
  }

  /** Returns the rows of another worker's copy, or undefined if it has another value or format. */
  rowsOf(other: RecordStorage): Iterable<Uint8Array> | undefined {
    const header = readHeader(other, this.path)
    const { version, name, kind } = this.#header
    if (header === undefined) return []
    if (header.version !== version || header.name !== name || header.kind !== kind) return undefined
    return (function* () {
      for (let row = header.first; row < header.next; row++)
        yield verified(other.get(ROW_KEYS.keyOf(row)), `row ${row}`)
    })()
  }

  *#load(type: Crdt<S, unknown>): Steps {
    const storage = this.storage
    const { pieces, state } = this.#content as SavedValue<S>
    const version = pieces ? SIGNED_VERSION : FORMAT_VERSION
    for (let row = this.#header.first; row < this.#header.next; row++) {
      const bytes = verified(storage.get(ROW_KEYS.keyOf(row)), `row ${row}`)
      if (pieces === undefined || this.#header.version < version) state.merge(decodeState(type, bytes))
      else pieces.add(yield* verifyPieces(pieces.scope, bytes), (delta) => state.merge(delta))
      if (row === this.#header.first) this.#snapshotBytes = bytes.length
      else this.#logBytes += bytes.length + ROW_COST
    }
    if (pieces === undefined || this.#header.version === version) return
    // The piece has no author, so that the equal states of several folders are kept once.
    const snapshot = encodePieces([pieces.sign({ author: '', first: 0, last: 0, delta: encodeState(state) })])
    this.#header.version = version
    this.#logBytes = Number.POSITIVE_INFINITY
    this.append(snapshot, { encode: () => snapshot })
  }

  /** Merges the deltas that an earlier process could not write to the storage, and writes them. */
  *#loadUnsaved(type: Crdt<S, unknown>, deltas: readonly Uint8Array[]): Steps {
    const { pieces, state } = this.#content as SavedValue<S>
    for (const bytes of deltas) {
      if (pieces === undefined) state.merge(decodeState(type, bytes))
      else pieces.add(yield* verifyPieces(pieces.scope, bytes), (delta) => state.merge(delta))
      this.appendRow(bytes)
    }
  }

  /** Like {@link append}, but never replaces the log with a snapshot. */
  appendRow(delta: Uint8Array): void {
    this.#logBytes += delta.length + ROW_COST
    this.#write([[ROW_KEYS.keyOf(this.#header.next++), withChecksum(delta)]])
  }

  get hasFailed(): boolean {
    return this.failure !== undefined
  }

  /** Whether all deltas so far are on disk. */
  get isSaved(): boolean {
    return !this.hasFailed && this.#savedWrites === this.#writes
  }

  append(delta: Uint8Array, replica: { encode(): Uint8Array }): void {
    this.#unsaved = this.hasFailed ? replica : undefined
    if (this.hasFailed) return this.#keepInReserve(delta)
    const header = this.#header
    const batch: StorageWrite[] = []
    let bytes = delta
    this.#logBytes += delta.length + ROW_COST
    if (this.#logBytes > Math.max(this.#snapshotBytes, MIN_COMPACTION_BYTES)) {
      for (const removal of ROW_KEYS.removals(header.first, header.next)) batch.push(removal)
      header.first = header.next
      bytes = replica.encode()
      this.#snapshotBytes = bytes.length
      this.#logBytes = 0
    }
    batch.push([ROW_KEYS.keyOf(header.next++), withChecksum(bytes)])
    this.#write(batch, delta)
  }

  /** Keeps no delta after a gap, because a signed delta can depend on earlier ones. */
  #keepInReserve(delta: Uint8Array): void {
    if (delta.length > 0 && !this.#reserve.hasGap) this.#reserve.append(delta)
  }

  whenSaved(callback: () => void): void {
    if (this.hasFailed || this.isSaved) callback()
    else this.#waiting.push({ writes: this.#writes, callback })
  }

  /** Saves the pending deltas and unlocks the folder. Resolves even if the storage has failed. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    try {
      await this.storage.close?.()
    } catch (error) {
      this.#fail(error)
    }
    await this.#reserve.flush()
    if (this.hasFailed) this.#context.use(diskMonitor()).clear(this.path)
    if (this.#waiting.length === 0) return
    this.failure = new HearsayError('ERR_CLOSED', `value "${this.#header.name}" was closed before it was saved`)
    this.#release(Number.POSITIVE_INFINITY)
  }

  #write(batch: readonly StorageWrite[], delta?: Uint8Array): void {
    const writes = ++this.#writes
    if (delta !== undefined) this.#saving.add(delta)
    try {
      this.storage.write([...batch, [HEADER_KEY, encodeHeader(this.#header)]], () => {
        this.#savedWrites = writes
        if (delta !== undefined) this.#saving.delete(delta)
        this.#release(writes)
      })
    } catch (error) {
      this.#fail(error)
    }
  }

  #release(savedWrites: number): void {
    const due = this.#waiting.splice(0, this.#waiting.findLastIndex(({ writes }) => writes <= savedWrites) + 1)
    for (const { callback } of due) this.#context.run(callback)
  }

  #fail(cause: unknown): void {
    const code = cause instanceof HearsayError && cause.code === 'ERR_DISK_FULL' ? cause.code : 'ERR_FILE'
    const problem = `the storage of value "${this.#header.name}" failed: ${errorMessage(cause)}`
    this.failure = new HearsayError(code, `${problem}; it accepts no updates until the disk works again`, { cause })
    for (const delta of this.#saving) this.#keepInReserve(delta)
    this.#saving.clear()
    this.#context.warn({ code, message: this.failure.message, peer: this.path })
    this.#context.use(diskMonitor()).report(`value "${this.#header.name}"`, this.path, cause, () => this.#recover())
    this.#release(Number.POSITIVE_INFINITY)
  }

  /** Retries the failed writes, and saves a snapshot of any changes made since the failure. */
  async #recover(): Promise<void> {
    const { failure } = this
    await this.storage.retry?.()
    if (this.failure !== failure || this.#closing !== undefined) return
    this.failure = undefined
    if (this.#unsaved !== undefined) {
      this.#logBytes = Number.POSITIVE_INFINITY
      this.append(new Uint8Array(0), this.#unsaved)
    }
    this.whenSaved(() => this.hasFailed || this.#reserve.clear())
  }
}

function encodeHeader({ version, name, kind, first, next }: Header): Uint8Array {
  const writer = new ByteWriter()
  writer.integer(version)
  writer.text(name)
  writer.text(kind)
  writer.integer(first)
  writer.integer(next)
  return withChecksum(writer.toBytes())
}

/**
 * Reads a folder's header, or returns undefined for an empty folder. In every format version, the header begins with
 * the version number and ends with a checksum.
 */
function readHeader(storage: Pick<RecordStorage, 'get' | 'entries'>, path: string): Header | undefined {
  const bytes = storage.get(HEADER_KEY)
  if (bytes === undefined) {
    const [first] = storage.entries('')
    if (first === undefined) return undefined
    if (!first[0].startsWith(HEADER_KEY))
      throw badOption(`the folder ${path} holds a store or other data, not a CRDT: give each value its own folder`)
  }
  const reader = new ByteReader(verified(bytes, 'the header'))
  const version = reader.integer('the format version', 1)
  if (version > SIGNED_VERSION)
    throw new HearsayError(
      'ERR_UNSUPPORTED',
      `the folder ${path} has format version ${version}, but this version of hearsay reads only up to ${SIGNED_VERSION}: upgrade hearsay`,
    )
  const name = reader.text('the name')
  const kind = reader.text('the type')
  const first = reader.integer('the first row')
  return { version, name, kind, first, next: reader.integer('the next row', first) }
}
