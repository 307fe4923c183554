import { ByteReader, ByteWriter, complete, type Steps, toHex } from 'hearsay-common'
import { MAX_FUTURE_MS } from '../../../replication/clocks/timestamp.ts'
import type { DeltaBuffer } from './delta-buffer.ts'
import { type PieceSet, sizeOf } from './piece-set.ts'
import { encodePieces, MAX_PIECES, type Piece, verifyPieces } from './pieces.ts'
import type { SavedValue } from './ports.ts'
import { type Crdt, type CrdtState, decodeState, encodeState } from './types/crdt.ts'
import { CrdtReplica, type CrdtReplicaOptions } from './types/replica.ts'

/** The maximum size of a piece (a signed delta) that is merged into the next piece. One signature then covers both. */
const MAX_REPEATED_BYTES = 256
/** The maximum number of pieces per author. Above this limit, the author merges its newest pieces. */
const MAX_OWN_PIECES = 16
/** An author's pieces are compacted into one only if their total size exceeds this many bytes. */
const MIN_COMPACTION_BYTES = 65_536

/** The options that only a {@link SignedReplica} needs. */
export interface Signing<S extends CrdtState<S>> {
  readonly node: string
  /** The pieces of the initial state. */
  readonly pieces: PieceSet<S>
  /** The local deltas that have not been signed yet. */
  readonly deltas: DeltaBuffer<S>
}

/**
 * A replica in strict mode. It sends, receives and stores signed deltas (pieces) instead of states. Its summary is a
 * list of its pieces.
 */
export class SignedReplica<S extends CrdtState<S>, Api> extends CrdtReplica<S, Api> {
  readonly #type: Crdt<S, Api>
  readonly #signing: Signing<S>
  readonly #unsent: Piece[] = []
  /**
   * The results of {@link prepare}, by encoded input. Each result is a function that returns the verified pieces or
   * throws.
   */
  readonly #prepared = new WeakMap<Uint8Array, () => Piece[]>()
  #latest: Piece | undefined
  #peakContent = 0

  constructor(type: Crdt<S, Api>, options: CrdtReplicaOptions<S>, signing: Signing<S>) {
    super(type, options)
    this.#type = type
    this.#signing = signing
  }

  /** Returns the pieces that were signed since the last call, each encoded on its own. */
  takePieces(): Uint8Array[] {
    this.#sign()
    return this.#unsent.splice(0).map((piece) => encodePieces([piece]))
  }

  /** Verifies pieces ahead of {@link receive}. */
  *prepare(bytes: Uint8Array): Steps {
    try {
      const pieces = yield* verifyPieces(this.#signing.pieces.scope, bytes)
      this.#prepared.set(bytes, () => pieces)
    } catch (error) {
      this.#prepared.set(bytes, () => {
        throw error
      })
    }
  }

  override receive(bytes: Uint8Array, isBestEffort = false): boolean {
    const { pieces } = this.#signing
    const remote = { maxTimestampMs: this.clock.wallMs + MAX_FUTURE_MS }
    const verified = this.#prepared.get(bytes)?.() ?? complete(verifyPieces(pieces.scope, bytes))
    return pieces.add(verified, (delta, size) => this.merge(delta, size, isBestEffort), remote)
  }

  override restore({ pieces }: SavedValue<S>): void {
    this.#signing.pieces.add(pieces?.all ?? [], (delta, size) => this.merge(delta, size, false))
  }

  override summary(): Uint8Array {
    this.#sign()
    const pieces = this.#signing.pieces.all.sort((a, b) => (a.id < b.id ? -1 : 1))
    const writer = new ByteWriter()
    writer.integer(pieces.length)
    for (const { digest } of pieces) writer.bytes(digest)
    return writer.toBytes()
  }

  override since(summary: Uint8Array): Uint8Array | undefined {
    this.#sign()
    const reader = new ByteReader(summary)
    const length = reader.integer('the number of pieces', 0, 2 * MAX_PIECES)
    const known = new Set(Array.from({ length }, () => toHex(reader.bytes('a digest'))))
    const missing = this.#signing.pieces.all.filter(({ id }) => !known.has(id))
    return missing.length === 0 ? undefined : encodePieces(missing)
  }

  override encode(): Uint8Array {
    return encodePieces(this.#signing.pieces.all)
  }

  /** Signs the pending local delta, if any, and compacts this node's pieces. */
  #sign(): void {
    const delta = this.#signing.deltas.take()
    if (delta !== undefined) this.#signDelta(delta)
    this.#compact()
  }

  /**
   * Signs a delta. A signed delta is called a piece. Piece numbers are based on the current time, so they rarely repeat
   * after a restart.
   */
  #signDelta(delta: Uint8Array): void {
    const { node: author, pieces } = this.#signing
    const next = pieces.of(author).reduce((at, { last }) => Math.max(at, last + 1), Math.floor(this.clock.wallMs))
    const last = Math.min(Math.max(0, next), Number.MAX_SAFE_INTEGER)
    const repeated = this.#latest && this.#latest.delta.length <= MAX_REPEATED_BYTES ? [this.#latest] : []
    const merged = repeated.length > 0 ? encodeState(this.#merged([...repeated, { delta }])) : delta
    this.#latest = pieces.sign({ author, first: repeated[0]?.first ?? last, last, delta: merged }, repeated)
    this.#unsent.push(this.#latest)
  }

  /**
   * Compacts this node's signed deltas, which are called pieces. It merges pieces of similar size, so each update is
   * re-signed only O(log n) times.
   */
  #compact(): void {
    const { node: author, pieces } = this.#signing
    const own = [...pieces.of(author)].sort((a, b) => a.last - b.last)
    const content = this.state.contentBytes ?? 0
    const hasShrunk = 2 * content < this.#peakContent
    this.#peakContent = hasShrunk ? content : Math.max(content, this.#peakContent)
    const isFull = sizeOf(own) > MIN_COMPACTION_BYTES && (hasShrunk || sizeOf(own) > 2 * sizeOf(own.slice(0, 1)))
    if (!isFull && own.length <= MAX_OWN_PIECES) return
    let from = isFull ? 0 : MAX_OWN_PIECES / 2
    while (from > 0 && sizeOf(own.slice(from - 1, from)) <= sizeOf(own.slice(from))) from--
    const replaced = own.slice(from)
    const merged = this.#merged(replaced)
    const delta = encodeState((from === 0 ? this.state.compact?.(merged) : undefined) ?? merged)
    const { last } = own.at(-1) as Piece
    const first = replaced.reduce((min, piece) => Math.min(min, piece.first), last)
    this.#unsent.push(pieces.sign({ author, first, last, delta }, replaced))
    this.#latest = undefined
  }

  #merged(pieces: readonly Pick<Piece, 'delta'>[]): S {
    const merged = new this.#type.State()
    for (const { delta } of pieces) merged.merge(decodeState(this.#type, delta))
    return merged
  }
}
