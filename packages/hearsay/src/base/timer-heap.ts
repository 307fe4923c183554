/** A timer that waits. */
export interface HeapTimer {
  readonly at: number
  readonly kind: number
  readonly key: number
  readonly handle: number
  /** Where it is in the heap, while it is there. */
  place: number
}

/**
 * Timers in a binary heap (Williams, "Algorithm 232: Heapsort", CACM 7(6), 1964): with a few dozen of them, as a node has,
 * it takes a few hundred bytes where a timing wheel takes 50 KiB. Timers of equal time come out in the order in which they
 * went in.
 */
export class TimerHeap {
  /** Each is due no earlier than the one above it, at half its place. */
  readonly #heap: HeapTimer[] = []
  readonly #waiting = new Map<number, HeapTimer>()
  #made = 0

  /** How many wait. */
  get size(): number {
    return this.#heap.length
  }

  /** When the earliest is due, or Infinity. */
  nextAt(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY
  }

  /** @returns a handle for {@link cancel}, never 0 and never given twice */
  schedule(at: number, kind: number, key: number): number {
    const timer: HeapTimer = { at, kind, key, handle: ++this.#made, place: this.#heap.length }
    this.#waiting.set(timer.handle, timer)
    this.#rise(timer, this.#heap.length)
    return timer.handle
  }

  /** Takes a timer out. One that was taken out before is ignored. @returns whether it waited */
  cancel(handle: number): boolean {
    const timer = this.#waiting.get(handle)
    if (timer !== undefined) this.#take(timer)
    return timer !== undefined
  }

  /** Takes out the earliest that is due at or before `limit`. */
  pop(limit: number): HeapTimer | undefined {
    const first = this.#heap[0]
    if (first === undefined || first.at > limit) return undefined
    this.#take(first)
    return first
  }

  /** The last one takes its place, and from there goes where it belongs. */
  #take(timer: HeapTimer): void {
    this.#waiting.delete(timer.handle)
    const last = this.#heap.pop() as HeapTimer
    if (last === timer) return
    if (isBefore(last, timer)) this.#rise(last, timer.place)
    else this.#sink(last, timer.place)
  }

  #rise(timer: HeapTimer, from: number): void {
    let place = from
    while (place > 0) {
      const above = (place - 1) >> 1
      if (!isBefore(timer, this.#heap[above] as HeapTimer)) break
      this.#put(this.#heap[above] as HeapTimer, place)
      place = above
    }
    this.#put(timer, place)
  }

  #sink(timer: HeapTimer, from: number): void {
    let place = from
    for (;;) {
      const below = this.#earlierBelow(place)
      if (below === undefined || !isBefore(below, timer)) break
      const next = below.place
      this.#put(below, place)
      place = next
    }
    this.#put(timer, place)
  }

  #earlierBelow(place: number): HeapTimer | undefined {
    const [left, right] = [this.#heap[2 * place + 1], this.#heap[2 * place + 2]]
    return left !== undefined && right !== undefined && isBefore(right, left) ? right : left
  }

  #put(timer: HeapTimer, place: number): void {
    this.#heap[place] = timer
    timer.place = place
  }
}

/** Handles go up, so the lesser went in first. */
function isBefore(a: HeapTimer, b: HeapTimer): boolean {
  return a.at < b.at || (a.at === b.at && a.handle < b.handle)
}
