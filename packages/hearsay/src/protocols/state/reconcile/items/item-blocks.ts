import { type Bound, ID_BYTES, type Item } from './item.ts'
import { addId } from './sums.ts'

/** Items of a block: few enough to be moved and summed quickly, many enough that the tree over them fits the cache. */
export const BLOCK = 64

/** Sorted items in blocks that lie one behind the other in memory. A block keeps its first item when it is emptied. */
export class ItemBlocks {
  #lengths = new Uint8Array(FIRST_ROOM)
  #times = new Float64Array(FIRST_ROOM * BLOCK)
  #ids = new Uint8Array(FIRST_ROOM * BLOCK * ID_BYTES)
  #view = new DataView(this.#ids.buffer)

  length(block: number): number {
    return this.#lengths[block] as number
  }

  /** Makes room for blocks below a number. */
  reserve(blocks: number): void {
    if (blocks <= this.#lengths.length) return
    const room = Math.max(blocks, 2 * this.#lengths.length)
    this.#lengths = widened(this.#lengths, new Uint8Array(room))
    this.#times = widened(this.#times, new Float64Array(room * BLOCK))
    this.#ids = widened(this.#ids, new Uint8Array(room * BLOCK * ID_BYTES))
    this.#view = new DataView(this.#ids.buffer)
  }

  /** How many items of a block are before a bound. */
  placeOf(block: number, bound: Bound): number {
    let [low, high] = [0, this.length(block)]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.isBefore(block, middle, bound)) low = middle + 1
      else high = middle
    }
    return low
  }

  isBefore(block: number, place: number, bound: Bound): boolean {
    return this.compare(block, place, bound) < 0
  }

  holds(block: number, place: number, item: Item): boolean {
    return place < this.length(block) && this.compare(block, place, item) === 0
  }

  /** Negative if an item is before a bound, 0 if it is there: its id begins with the bound's. */
  compare(block: number, place: number, { time, id }: Bound): number {
    const cell = block * BLOCK + place
    const ours = this.#times[cell] as number
    if (ours !== time) return ours < time ? -1 : 1
    for (let i = 0, at = cell * ID_BYTES; i < id.length; i++, at++) {
      const difference = (this.#ids[at] as number) - (id[i] as number)
      if (difference !== 0) return difference
    }
    return 0
  }

  /** An item; its id is not copied. */
  at(block: number, place: number): Item {
    const cell = block * BLOCK + place
    return { time: this.#times[cell] as number, id: this.#ids.subarray(cell * ID_BYTES, (cell + 1) * ID_BYTES) }
  }

  /** Ids [from, to) of a block, not copied. */
  ids(block: number, from: number, to: number): Uint8Array {
    return this.#ids.subarray((block * BLOCK + from) * ID_BYTES, (block * BLOCK + to) * ID_BYTES)
  }

  /** Adds the ids [from, to) of a block to a sum. */
  addIds(sum: Uint32Array, block: number, from: number, to: number): void {
    for (let place = from; place < to; place++) addId(sum, this.#view, (block * BLOCK + place) * ID_BYTES)
  }

  /** The block must have room. */
  insert(block: number, place: number, { time, id }: Item): void {
    this.#move(block, place, place + 1)
    this.#times[block * BLOCK + place] = time
    this.#ids.set(id, (block * BLOCK + place) * ID_BYTES)
    this.#lengths[block] = this.length(block) + 1
  }

  remove(block: number, place: number): void {
    this.#move(block, place + 1, place)
    this.#lengths[block] = this.length(block) - 1
  }

  /** Moves the items from a place on to an empty block. */
  moveTail(block: number, place: number, to: number): void {
    const [start, end] = [block * BLOCK + place, block * BLOCK + this.length(block)]
    this.#times.copyWithin(to * BLOCK, start, end)
    this.#ids.copyWithin(to * BLOCK * ID_BYTES, start * ID_BYTES, end * ID_BYTES)
    this.#lengths[to] = end - start
    this.#lengths[block] = place
  }

  #move(block: number, from: number, to: number): void {
    const [start, end, target] = [block * BLOCK + from, block * BLOCK + this.length(block), block * BLOCK + to]
    this.#times.copyWithin(target, start, end)
    this.#ids.copyWithin(target * ID_BYTES, start * ID_BYTES, end * ID_BYTES)
  }
}

const FIRST_ROOM = 2

/** A typed array's content in a larger one. */
export function widened<A extends Int32Array | Float64Array | Uint8Array | Uint32Array>(from: A, into: A): A {
  into.set(from)
  return into
}
