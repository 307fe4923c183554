/** A record's offset and length in the block's buffer, packed into a small integer, or a large record itself. */
type Slot = number | Uint8Array

const LENGTH_BITS = 10
/** A longer record has its own array, so that compaction never copies it. */
const MAX_PACKED_BYTES = (1 << LENGTH_BITS) - 1
/** Free space after a compaction: a share of the live bytes, plus a constant. Trades memory for copying. */
const SPARE_SHARE = 0.25
const SPARE_BYTES = 512
const TAIL_KEYS = 8
const NO_BYTES = new Uint8Array(0)

/**
 * A sorted run of records that share one buffer, because a typed array per record would cost more than the record.
 * The buffer is append-only and is replaced when it is full, so a view of a record never changes.
 */
export class RecordBlock {
  #keys: string[] = []
  #slots: Slot[] = []
  #bytes = NO_BYTES
  /** Cached, because the `buffer` getter of a typed array is slow. */
  #buffer = NO_BYTES.buffer
  #usedBytes = 0
  #liveBytes = 0

  get size(): number {
    return this.#keys.length
  }

  /** Returns the index of the first key that is not less than `key`. */
  lowerBound(key: string): number {
    const index = upperBound(this.#keys, key)
    return this.#isBefore(index, key) ? index - 1 : index
  }

  keyAt(index: number): string {
    return this.#keys[index] as string
  }

  recordAt(index: number): Uint8Array {
    const slot = this.#slots[index] as Slot
    return typeof slot === 'number' ? new Uint8Array(this.#buffer, slot >> LENGTH_BITS, slot & MAX_PACKED_BYTES) : slot
  }

  get(key: string): Uint8Array | undefined {
    const index = upperBound(this.#keys, key)
    return this.#isBefore(index, key) ? this.recordAt(index - 1) : undefined
  }

  set(key: string, record: Uint8Array): void {
    let index = upperBound(this.#keys, key)
    const isNew = !this.#isBefore(index, key)
    if (isNew) {
      insert(this.#keys, index, key)
      insert(this.#slots, index, 0)
    } else this.#release(--index)
    this.#store(index, record)
    if (!isNew) this.#shrinkIfSparse()
  }

  delete(key: string): void {
    const index = upperBound(this.#keys, key)
    if (!this.#isBefore(index, key)) return
    this.#release(index - 1)
    this.#keys.splice(index - 1, 1)
    this.#slots.splice(index - 1, 1)
    this.#shrinkIfSparse()
  }

  /** Moves the upper half of the records to a new block. */
  split(): RecordBlock {
    const right = this.#takeFrom(this.size >> 1)
    right.#compact(0)
    this.#compact(0)
    return right
  }

  /**
   * Moves the last few records to a new block that has room for as many as this one. Ascending writes, as in a first
   * sync, then fill one buffer after another and leave no garbage.
   */
  splitTail(): RecordBlock {
    const capacity = this.#liveBytes + SPARE_BYTES
    const right = this.#takeFrom(this.size - TAIL_KEYS)
    right.#moveTo(capacity)
    return right
  }

  /** Takes the records of a block whose keys are all greater. */
  append(right: RecordBlock): void {
    this.#compact(right.#liveBytes)
    for (let index = 0; index < right.size; index++) {
      const slot = right.#slots[index] as Slot
      this.#keys.push(right.keyAt(index))
      this.#slots.push(slot)
      if (typeof slot === 'number') this.#store(this.size - 1, right.recordAt(index))
    }
  }

  /** Returns whether `key` is the key just before `index`. */
  #isBefore(index: number, key: string): boolean {
    return index > 0 && this.#keys[index - 1] === key
  }

  /** Moves the records from `index` on to a new block, which needs its own buffer before it is used. */
  #takeFrom(index: number): RecordBlock {
    const right = new RecordBlock()
    right.#keys = this.#keys.slice(index)
    right.#slots = this.#slots.slice(index)
    right.#buffer = this.#buffer
    for (const slot of right.#slots) right.#liveBytes += packedLength(slot)
    this.#keys = this.#keys.slice(0, index)
    this.#slots = this.#slots.slice(0, index)
    this.#liveBytes -= right.#liveBytes
    return right
  }

  #store(index: number, record: Uint8Array): void {
    const { length } = record
    if (length > MAX_PACKED_BYTES) {
      this.#slots[index] = new Uint8Array(record) // `slice` would not copy a Buffer
      return
    }
    if (this.#usedBytes + length > this.#bytes.length) this.#compact(length)
    this.#bytes.set(record, this.#usedBytes)
    this.#slots[index] = (this.#usedBytes << LENGTH_BITS) | length
    this.#usedBytes += length
    this.#liveBytes += length
  }

  #release(index: number): void {
    this.#liveBytes -= packedLength(this.#slots[index] as Slot)
    this.#slots[index] = 0
  }

  #shrinkIfSparse(): void {
    if (this.#bytes.length > 2 * (this.#liveBytes + SPARE_BYTES)) this.#compact(0)
  }

  /** Copies the live records to a new buffer that has room for `extraBytes` more. */
  #compact(extraBytes: number): void {
    this.#moveTo(Math.ceil((this.#liveBytes + extraBytes) * (1 + SPARE_SHARE)) + SPARE_BYTES)
  }

  #moveTo(capacity: number): void {
    const slots = this.#slots
    const buffer = new ArrayBuffer(capacity)
    const bytes = new Uint8Array(buffer)
    // Adjacent records are copied together: `start` to `end` in the old buffer, which ends at `used` in the new one.
    let [start, end, used] = [0, 0, 0]
    for (let index = 0; index < slots.length; index++) {
      const slot = slots[index] as Slot
      if (typeof slot !== 'number') continue
      const length = slot & MAX_PACKED_BYTES
      if (slot >> LENGTH_BITS !== end) {
        bytes.set(new Uint8Array(this.#buffer, start, end - start), used - (end - start))
        start = end = slot >> LENGTH_BITS
      }
      slots[index] = (used << LENGTH_BITS) | length
      end += length
      used += length
    }
    bytes.set(new Uint8Array(this.#buffer, start, end - start), used - (end - start))
    this.#buffer = buffer
    this.#bytes = bytes
    this.#usedBytes = used
  }
}

/** Returns the index of the first of the sorted `keys` that is greater than `key`. */
export function upperBound(keys: readonly string[], key: string): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (key < (keys[middle] as string)) high = middle
    else low = middle + 1
  }
  return low
}

function packedLength(slot: Slot): number {
  return typeof slot === 'number' ? slot & MAX_PACKED_BYTES : 0
}

function insert<T>(items: T[], index: number, item: T): void {
  if (index === items.length) items.push(item)
  else items.splice(index, 0, item)
}
