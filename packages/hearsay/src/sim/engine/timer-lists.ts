/**
 * Keeps one doubly linked list of pending timers per node. Crashing or pausing a node then visits only that node's
 * timers, instead of every timer in the simulation.
 */
export class TimerLists {
  /** For each timer entry, the next and the previous entry in its list. */
  readonly #links = new Pairs()
  /** The head and tail of each node's list. */
  readonly #ends = new Pairs()

  /** Appends an entry to a node's list. */
  add(node: number, entry: number): void {
    const tail = this.#ends.second(node)
    this.#links.set(entry, NONE, tail)
    if (tail === NONE) this.#ends.set(node, entry, entry)
    else {
      this.#links.setFirst(tail, entry)
      this.#ends.setSecond(node, entry)
    }
  }

  remove(node: number, entry: number): void {
    const next = this.#links.first(entry)
    const previous = this.#links.second(entry)
    if (previous === NONE) this.#ends.setFirst(node, next)
    else this.#links.setFirst(previous, next)
    if (next === NONE) this.#ends.setSecond(node, previous)
    else this.#links.setSecond(next, previous)
  }

  /** Returns a node's entries in insertion order. */
  entriesOf(node: number): number[] {
    const entries: number[] = []
    for (let entry = this.#ends.first(node); entry !== NONE; entry = this.#links.first(entry)) entries.push(entry)
    return entries
  }

  clear(node: number): void {
    this.#ends.set(node, NONE, NONE)
  }
}

const NONE = -1

/** A growable array of interleaved integer pairs, initialized to {@link NONE}. */
class Pairs {
  #cells: Int32Array = new Int32Array(128).fill(NONE)

  first(index: number): number {
    return this.#cells[index * 2] ?? NONE
  }

  second(index: number): number {
    return this.#cells[index * 2 + 1] ?? NONE
  }

  setFirst(index: number, value: number): void {
    this.#cells[index * 2] = value
  }

  setSecond(index: number, value: number): void {
    this.#cells[index * 2 + 1] = value
  }

  /** Stores a pair at `index`, and grows the array if necessary. */
  set(index: number, first: number, second: number): void {
    if (index * 2 >= this.#cells.length) this.#grow(index)
    this.#cells[index * 2] = first
    this.#cells[index * 2 + 1] = second
  }

  #grow(index: number): void {
    const wider = new Int32Array(Math.max(index + 1, this.#cells.length) * 2).fill(NONE)
    wider.set(this.#cells)
    this.#cells = wider
  }
}
