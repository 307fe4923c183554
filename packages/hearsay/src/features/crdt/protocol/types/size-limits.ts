import { HearsayError } from 'hearsay-common'
import { type CrdtState, type CrdtStateClass, encodeState, encodeSummary } from './crdt.ts'

/** The content size limit for local updates, in bytes. */
const MAX_CONTENT_BYTES = 8 * 1024 * 1024
/**
 * The size limit for an encoded state after merging a peer's updates, in bytes. Local updates have a lower limit. The
 * headroom is needed because concurrent updates add up.
 */
export const MAX_STATE_BYTES: number = 4 * MAX_CONTENT_BYTES
/**
 * When a state is near {@link MAX_STATE_BYTES}, its size is measured again after this many bytes of deltas. Measuring
 * after every delta would be too expensive.
 */
const MEASURE_INTERVAL_BYTES = 1024 * 1024

/**
 * Enforces the size limits of one state. The sum of the delta sizes serves as an upper bound on the state's size. The
 * real size is measured only when that bound reaches a limit.
 */
export class SizeLimits<S extends CrdtState<S>> {
  readonly #State: CrdtStateClass<S>
  readonly #state: S
  #measuredBytes = 0
  /**
   * The bytes added since the state's size was last measured. Infinite before the first measurement, because a state
   * that was read from disk can have any size.
   */
  #addedBytes = Number.POSITIVE_INFINITY
  #hasChanged = true
  /** Whether a local update has removed content since the last measurement. */
  #hasShrunk = false

  constructor(State: CrdtStateClass<S>, state: S) {
    this.#State = State
    this.#state = state
  }

  /**
   * Checks the size limit before a local update is merged. An update that adds no content always passes.
   * @throws {HearsayError} `ERR_TOO_LARGE`
   */
  admitUpdate(delta: S, isCounter: boolean): void {
    const growth = this.#state.growth?.(delta) ?? encodeState(delta).length
    if (growth > 0 && !isCounter) {
      const content = (this.#state.contentBytes ?? this.#estimateContent(growth)) + growth
      if (content > MAX_CONTENT_BYTES) throw tooLarge('the update', content, MAX_CONTENT_BYTES)
      if (!this.#fits(growth)) throw tooLarge('the update', this.#estimate + growth, MAX_STATE_BYTES)
    }
    this.#hasShrunk ||= growth < 0
    this.#add(Math.max(0, growth))
  }

  /**
   * Checks the size limit before a remote delta is merged. `bytes` is the delta's encoded size.
   * @param isExact - What to do if the estimated size is over the limit: measure the exact size by merging into a copy
   *   (`true`), or refuse the delta (`false`).
   * @throws {HearsayError} `ERR_TOO_LARGE`
   */
  admitMerge(delta: S, bytes: number, isExact: boolean): void {
    if (this.#fits(bytes)) return this.#add(bytes)
    const merged = isExact ? this.#mergedBytes(delta) : this.#estimate + bytes
    if (merged > MAX_STATE_BYTES) throw tooLarge('merging', merged, MAX_STATE_BYTES)
    this.#measuredBytes = merged
    this.#addedBytes = 0
    this.#hasChanged = true
  }

  get #estimate(): number {
    return this.#measuredBytes + this.#addedBytes
  }

  #estimateContent(growth: number): number {
    if (this.#hasChanged && this.#estimate + growth > MAX_CONTENT_BYTES) this.#measure()
    return this.#estimate
  }

  #fits(bytes: number): boolean {
    const isDue = this.#addedBytes + bytes >= MEASURE_INTERVAL_BYTES || this.#hasShrunk
    if (this.#estimate + bytes > MAX_STATE_BYTES && this.#hasChanged && isDue) this.#measure()
    return this.#estimate + bytes <= MAX_STATE_BYTES
  }

  #add(bytes: number): void {
    this.#addedBytes += bytes
    this.#hasChanged = true
  }

  #measure(): void {
    this.#measuredBytes = encodeState(this.#state).length
    this.#addedBytes = 0
    this.#hasChanged = false
    this.#hasShrunk = false
  }

  /**
   * Merges `delta` into a copy of the state. Returns the encoded size of the copy or of its summary, whichever is
   * larger.
   */
  #mergedBytes(delta: S): number {
    const copy = new this.#State()
    copy.merge(this.#state)
    copy.merge(delta)
    return Math.max(encodeSummary(copy).length, encodeState(copy).length)
  }
}

/** Returns the error for exceeding a size limit. */
export function tooLarge(subject: string, bytes: number, limit: number): HearsayError {
  const problem = `${subject} would make the value ${bytes} bytes large, but the limit is ${limit} (${limit >> 20} MiB)`
  return new HearsayError('ERR_TOO_LARGE', `${problem}: remove content, or use a store`)
}
