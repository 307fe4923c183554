import { BoundedMap, errorMessage, HearsayError, sameBytes } from 'hearsay-common'
import { isThenable } from 'hearsay-common/io'
import { decodeText, SchemaCodec } from '../../plugin-api/codec.ts'
import { encodeExact } from '../../plugin-api/structured-codec.ts'
import type { RingState } from './api.ts'
import type { RingContext } from './context.ts'
import type { KeyState } from './handoff.ts'
import { shardOf } from '../../core/placement.ts'
import { checkWellFormed, decode, encode } from './wire.ts'

/** A value, or a promise of it. The usual case, a `Map` and a synchronous handler, needs no promise. */
export type Eventual<T> = T | PromiseLike<T>

/** Ends the work on a key: checks its new state, and saves it. */
export type Commit = () => Eventual<void>

/** The handlers and holds that are running on one key of a `concurrent` ring, and the key's last valid state. */
interface Overlap {
  running: number
  valid: Uint8Array | undefined | Error
}

/** The ring encodes a key's state before and after each request to check it, but only up to this size. */
const MAX_CHECKED_BYTES = 65_536
/** The number of keys whose latest change is remembered. */
const MAX_CHANGES = 100_000

/** Calls `use` with a value, at once if it is not a promise. */
export function andThen<T, R>(value: Eventual<T>, use: (value: T) => Eventual<R>): Eventual<R> {
  return isThenable(value) ? value.then(use) : use(value)
}

/** The application's `state`, with what the ring knows about each key. */
export class KeyStates {
  readonly #ring: RingContext
  readonly #state: RingState<unknown>
  /**
   * The keys whose current state is kept here in encoded form, instead of in the application's `state`. Such a state is
   * still handed over like any other. A key is here for one of two reasons:
   * - If `error` is set, this node's codec cannot decode the state.
   * - Otherwise the write to `state` is deferred, because aborted work is still running and could overwrite it.
   */
  readonly #encoded = new Map<string, { readonly bytes: Uint8Array | undefined; readonly error?: Error }>()
  /** When keys were last changed, on this node's clock. The later change wins a conflict. */
  readonly #changedAt = new BoundedMap<string, number>(MAX_CHANGES)
  /**
   * The states from which the schema has stripped fields, such as a newer release's. While its encoding stays
   * `decoded`, such a state is passed on as it was `received`.
   */
  readonly #lossy = new Map<string, { readonly received: Uint8Array; readonly decoded: Uint8Array }>()
  readonly #large = new Set<string>()
  readonly #overlaps = new Map<string, Overlap>()

  constructor(ring: RingContext, state: RingState<unknown>) {
    this.#ring = ring
    this.#state = state
  }

  keys(): string[] {
    const others = [...this.#encoded].flatMap(([key, { bytes }]) => (bytes === undefined ? [] : key))
    return [...this.#state.keys()].filter((key) => !this.#encoded.has(key)).concat(others)
  }

  /** Returns whether `state` has the key's current state. */
  isCurrent(key: string): boolean {
    return !this.#encoded.has(key)
  }

  /** Returns whether a write to the key in `state` was postponed, because aborted work on the key was still running. */
  isDeferred(key: string): boolean {
    return this.#encoded.has(key) && this.#encoded.get(key)?.error === undefined
  }

  /** Performs the deferred write of a key to `state`. This discards whatever the aborted work has written there. */
  restore(key: string): unknown {
    return this.#put(key, this.#encoded.get(key)?.bytes)
  }

  /**
   * Prepares a key for a handler or a hold. The result must be called when that work has ended. It rejects a state that
   * cannot be encoded, and puts the previous one back.
   * @throws {HearsayError} `ERR_UNDECODABLE`
   */
  begin(key: string): Eventual<Commit> {
    const { concurrent, checksState, normalizesState } = this.#ring.settings
    return andThen(this.#prepare(key), (check) => {
      if (concurrent && checksState) {
        const overlap = this.#overlaps.get(key) ?? { running: 0, valid: undefined }
        this.#overlaps.set(key, overlap)
        overlap.running++
      }
      return () => {
        const isLast = this.#endWork(key)
        if (this.#encoded.has(key)) return undefined // the work was cut off, and the state has been replaced since
        return isLast && normalizesState ? andThen(this.#normalize(key), check) : check()
      }
    })
  }

  /** Returns whether this was the last work on the key. Other work may still refer to the state. */
  #endWork(key: string): boolean {
    const overlap = this.#overlaps.get(key)
    if (overlap !== undefined && --overlap.running > 0) return false
    this.#overlaps.delete(key)
    return true
  }

  /** Forgets a key's last valid state when the state is replaced, so that running work cannot roll back to it. */
  #forgetValid(key: string): void {
    const overlap = this.#overlaps.get(key)
    if (overlap !== undefined) overlap.valid = new Error('the state has been replaced')
  }

  /** Replaces a state with what the key's next owner would get. An equal state stays, as the application may refer to it. */
  #normalize(key: string): unknown {
    const bytes = this.#tryRead(key)
    const received = bytes instanceof Uint8Array ? this.#tryDecode(bytes) : undefined
    if (received === undefined || received instanceof Error) return undefined
    return isSamePlainValue(this.#state.get(key), received.value)
      ? undefined
      : this.#set(key, received.value, new AbortController())
  }

  #prepare(key: string): Eventual<Commit> {
    const { settings } = this.#ring
    const cause = this.#encoded.get(key)?.error
    if (cause !== undefined) {
      const message = `key "${key}": ${cause.message}, or delete the state with ring.deleteState()`
      throw new HearsayError('ERR_UNDECODABLE', message, { cause })
    }
    if (!settings.checksState || this.#large.has(key)) return () => this.#onChanged(key)
    const check = (before: Uint8Array | undefined | Error, overlap: Overlap | undefined): Eventual<void> =>
      andThen(this.#tryRead(key), (after) => {
        if (after instanceof Error) {
          // Only the last of several handlers can restore, and only if no unchecked one can have changed the state.
          const mayRestore = overlap?.running === 0 && this.#state instanceof Map && !this.#large.has(key)
          const valid = overlap === undefined ? before : mayRestore ? overlap.valid : after
          return andThen(valid instanceof Error ? undefined : this.#put(key, valid), () => Promise.reject(after))
        }
        if (overlap !== undefined) overlap.valid = after
        if ((after?.length ?? 0) > MAX_CHECKED_BYTES) this.#large.add(key)
        return before instanceof Error || !isSame(before, after) ? this.#onChanged(key) : undefined
      })
    return andThen(this.#tryRead(key), (before) => {
      if (settings.concurrent && !this.#overlaps.has(key)) this.#overlaps.set(key, { running: 0, valid: before })
      const overlap = this.#overlaps.get(key)
      return () => check(before, overlap)
    })
  }

  /** Deletes a key's state, even if it cannot be decoded. Returns whether there was one. */
  async discard(key: string): Promise<boolean> {
    const existed = this.#encoded.has(key) || (await this.#ring.hooks.call(() => this.#state.get(key))) !== undefined
    await this.#ring.hooks.write(key, () => this.remove(key))
    return existed
  }

  /** Returns what a key's next owner needs, or undefined if it needs nothing. */
  outgoing(key: string): Eventual<KeyState | undefined> {
    return andThen(this.#read(key), (bytes) => {
      const changedAt = this.#changedAt.get(key)
      return bytes && { key, bytes, ageMs: changedAt === undefined ? undefined : this.#ring.host.elapsed() - changedAt }
    })
  }

  /** Removes a key from this node. */
  remove(key: string): unknown {
    this.#changedAt.delete(key)
    this.#large.delete(key)
    const removal = this.#put(key, undefined)
    return this.#ring.holds.isCutOff(key) ? this.#state.delete(key) : removal
  }

  /** Installs a state from a key's previous owner. If the hooks are synchronous, `get` and `set` run in the same tick. */
  install({ key, bytes, ageMs }: KeyState, from: string, timeout: AbortController): unknown {
    const { settings, ownership, counters, host, holds, warn } = this.#ring
    const changedAt = ageMs === undefined ? undefined : host.elapsed() - ageMs
    const accept = (): unknown => {
      if (changedAt === undefined) this.#changedAt.delete(key)
      else this.#setChangedAt(key, changedAt)
      return this.#put(key, bytes, timeout)
    }
    const kept = this.#encoded.get(key)
    return andThen(kept === undefined ? this.#state.get(key) : undefined, (value) => {
      const existing = value === undefined ? kept?.bytes : this.#encode(key, value)
      if (existing === undefined) return accept()
      if (sameBytes(existing, bytes)) return undefined
      counters.conflicts++
      if (settings.merge !== undefined) {
        const local = kept === undefined ? { value } : this.#tryDecode(existing)
        const received = this.#tryDecode(bytes)
        if (!(local instanceof Error || received instanceof Error)) {
          const merged = settings.merge(local.value, received.value, key)
          const isPlain = kept === undefined && !holds.isCutOff(key)
          return isPlain ? this.#set(key, merged, timeout) : this.#put(key, encode(settings, merged, 'state'), timeout)
        }
      }
      const ours = this.#changedAt.get(key) ?? -Infinity
      const theirs = changedAt ?? -Infinity
      const keepsLocal = changedAt === undefined ? ownership.serves(shardOf(key)) : ours > theirs
      const discarded = keepsLocal ? `the one from ${from}` : 'the local one'
      const advice = settings.merge ? 'this node cannot decode one of them' : 'set the option "merge" to keep both'
      warn('ERR_HANDOFF_CONFLICT', `key "${key}" has two states, and ${discarded} was discarded: ${advice}`)
      return keepsLocal ? undefined : accept()
    })
  }

  /** Returns a key's encoded state. @throws {HearsayError} If the codec rejects it. */
  #read(key: string): Eventual<Uint8Array | undefined> {
    if (this.#encoded.has(key)) return this.#encoded.get(key)?.bytes
    return andThen(this.#state.get(key), (value) => {
      if (value === undefined) return void this.#lossy.delete(key)
      checkWellFormed(key)
      return this.#encode(key, value)
    })
  }

  #encode(key: string, value: unknown): Uint8Array {
    const bytes = encode(this.#ring.settings, value, 'state')
    const lossy = this.#lossy.get(key)
    if (lossy !== undefined && sameBytes(bytes, lossy.decoded)) return lossy.received
    this.#lossy.delete(key)
    return bytes
  }

  #keepIfLossy(key: string, received: Uint8Array, value: unknown): void {
    try {
      const decoded = encode(this.#ring.settings, value, 'state')
      if (!sameBytes(decoded, received) && isPartOf(parseJson(decoded), parseJson(received)))
        this.#lossy.set(key, { received: received.slice(), decoded })
    } catch {
      // the next read of the state reports that it cannot be encoded
    }
  }

  /**
   * Sets a key's state from `bytes`, or deletes the state if `bytes` is undefined. The write is deferred while aborted
   * work on the key is still running.
   */
  #put(key: string, bytes: Uint8Array | undefined, timeout: AbortController = new AbortController()): unknown {
    const { holds, settings, warn } = this.#ring
    this.#lossy.delete(key)
    this.#forgetValid(key)
    if (holds.isCutOff(key)) return void this.#encoded.set(key, { bytes })
    const decoded = bytes && this.#tryDecode(bytes)
    if (decoded instanceof Error) {
      const advice = 'Requests for that key fail until a member can decode it, or you call ring.deleteState()'
      warn('ERR_UNDECODABLE', `key "${key}": ${decoded.message}. ${advice}`)
      this.#encoded.set(key, { bytes, error: decoded })
      return this.#state.delete(key)
    }
    if (bytes && decoded && settings.codecs.state instanceof SchemaCodec) this.#keepIfLossy(key, bytes, decoded.value)
    const kept = this.#encoded.get(key)
    const writing = decoded === undefined ? this.#state.delete(key) : this.#set(key, decoded.value, timeout)
    return andThen(writing, () => this.#encoded.get(key) === kept && this.#encoded.delete(key))
  }

  /**
   * Records when a key's state changed, because the later change wins a conflict. The time is not recorded if the work
   * has lost its key, because such a change was never acknowledged, and must not win.
   */
  #onChanged(key: string): void {
    const { host, holds, ownership } = this.#ring
    this.#lossy.delete(key)
    if (ownership.isInTerm && !holds.isCutOff(key)) this.#setChangedAt(key, host.elapsed())
  }

  #setChangedAt(key: string, at: number): void {
    if (this.#ring.settings.merge !== undefined) return
    this.#changedAt.delete(key)
    this.#changedAt.set(key, at)
  }

  #set(key: string, value: unknown, timeout: AbortController): unknown {
    return this.#state.set(key, value, {
      get signal() {
        return timeout.signal // created on first use
      },
    })
  }

  #tryDecode(bytes: Uint8Array): { readonly value: unknown } | Error {
    try {
      return { value: decode(this.#ring.settings, bytes, 'state') }
    } catch (error) {
      return error as Error
    }
  }

  #tryRead(key: string): Eventual<Uint8Array | undefined | Error> {
    try {
      const read = this.#read(key)
      return isThenable(read) ? Promise.resolve(read).catch((error: unknown) => badState(key, error)) : read
    } catch (error) {
      return badState(key, error)
    }
  }
}

/** Returns whether two encoded states are equal. */
function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : sameBytes(a, b)
}

/** Returns the error for a state that a handler has left, and that cannot be sent to another member. */
function badState(key: string, cause: unknown): HearsayError {
  const code = cause instanceof HearsayError ? cause.code : 'ERR_BAD_OPTION'
  return new HearsayError(code, `the state of key "${key}" was rejected: ${errorMessage(cause)}`, { cause })
}

/** Parses the encoding of a state whose codec is a schema. */
function parseJson(encoded: Uint8Array): unknown {
  return JSON.parse(decodeText(encoded.subarray(1)))
}

/** Returns whether two JSON values differ only in that `whole` has more fields, at any depth. */
function isPartOf(part: unknown, whole: unknown): boolean {
  if (typeof part !== 'object' || typeof whole !== 'object' || part === null || whole === null) return part === whole
  if (Array.isArray(part) !== Array.isArray(whole) || (Array.isArray(part) && part.length !== (whole as []).length))
    return false
  return Object.entries(part).every(([name, field]) => isPartOf(field, Reflect.get(whole, name)))
}

function isSamePlainValue(a: unknown, b: unknown): boolean {
  try {
    return sameBytes(encodeExact(a), encodeExact(b))
  } catch {
    return false
  }
}
