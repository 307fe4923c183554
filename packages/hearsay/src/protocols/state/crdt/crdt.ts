import type { HybridClock } from '../clocks/hybrid-clock.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'

/**
 * What one replica knows of a value, or a part of it: a change (a delta) is a state too, and is taken in like one.
 * Merging is associative, commutative and idempotent, so messages may come in any order, late or twice.
 */
export interface State<Self> {
  /** Takes in another state, which stays as it is. @returns whether anything was new */
  merge(other: Self): boolean
  /**
   * Writes what another must know of this state to find what it lacks: where that is much shorter, not the whole. Equal
   * states, and no others, give equal bytes.
   */
  writeOutline(into: ByteWriter): void
  /**
   * The part that somebody lacks whose outline this is: merged there, it does what all of this would do.
   * @throws DecodeError
   */
  since(outline: ByteReader): Self
  /** Writes it; equal states give equal bytes. */
  write(into: ByteWriter): void
}

/** Makes states: the empty one, and those that were written. */
export interface StateClass<S> {
  new (): S
  /** @throws DecodeError */
  read(from: ByteReader): S
}

/** Where a replica keeps its state, and how it changes it. */
export interface Cell<S> {
  /**
   * Who writes here. No other replica has this name, ever: not even the same one, if it has lost its state. (Two writers
   * of one name number different changes alike, and one of them is lost.)
   */
  readonly replica: string
  readonly clock: HybridClock
  readonly state: S
  /** Merges a change of this replica, and tells the others. */
  apply(delta: S): void
}

/** What the object of a type may do of itself, without the application: a replica looks for these methods. */
export interface Attentive<S> {
  /** Others have changed something: this, which is merged by now. */
  onNews?(delta: S): void
  /** Replicas whose names begin so have ended, as far as anybody can tell. */
  onGone?(prefix: string): void
  /** This replica ends now. */
  onEnd?(): void
}

/** A kind of replicated value, as a class: an object of it is what the application reads and changes. */
export interface Crdt<S extends State<S>, Api> {
  /** Names the kind where bytes travel, so that nobody takes one for the other. */
  readonly kind: string
  readonly State: StateClass<S>
  new (cell: Cell<S>): Api
}

/** The bytes of a state. Replicas that know the same have the same bytes, so a hash tells whether they agree. */
export function encodeState<S extends State<S>>(state: S): Uint8Array {
  const writer = new ByteWriter()
  state.write(writer)
  return writer.written()
}

/** The bytes of a state's outline. */
export function encodeOutline<S extends State<S>>(state: S): Uint8Array {
  const writer = new ByteWriter()
  state.writeOutline(writer)
  return writer.written()
}

/**
 * The state that bytes hold. What it takes of memory is in proportion to them, whatever they claim.
 * @param latestMs `HybridClock.latestMs`: a state with a later stamp is refused, since it would win for ever
 * @throws DecodeError
 */
export function decodeState<S extends State<S>>(
  type: { readonly State: StateClass<S> },
  bytes: Uint8Array,
  latestMs?: number,
): S {
  const reader = new ByteReader(bytes, latestMs)
  const state = type.State.read(reader)
  reader.end()
  return state
}
