import type { Suspicion } from 'hearsay/unstable'

/** Stores how one node's member table differs from the shared member list. Each changed member takes a 21-byte slot. */
export class RowChanges {
  #codes: Uint8Array = new Uint8Array(0)
  #incarnations: Uint32Array = new Uint32Array(0)
  #changedAt: Float64Array = new Float64Array(0)
  readonly #suspicions: (Suspicion | undefined)[] = []

  /** The number of allocated slots. A slot beyond this length counts as unchanged. */
  get length(): number {
    return this.#codes.length
  }

  /** Returns the code of the member state in a slot, or 0 if the member is unchanged. */
  code(slot: number): number {
    return this.#has(slot) ? (this.#codes[slot] as number) : 0
  }

  incarnation(slot: number): number {
    return this.#has(slot) ? (this.#incarnations[slot] as number) : 0
  }

  /** Returns the time of the change, in milliseconds on the node's clock. */
  changedAt(slot: number): number {
    return this.#has(slot) ? (this.#changedAt[slot] as number) : 0
  }

  suspicion(slot: number): Suspicion | undefined {
    return slot >= 0 && slot < this.#suspicions.length ? this.#suspicions[slot] : undefined
  }

  setSuspicion(slot: number, suspicion: Suspicion | undefined): void {
    while (this.#suspicions.length < slot) this.#suspicions.push(undefined)
    this.#suspicions[slot] = suspicion
  }

  /** Updates a slot's code. The slot must already be set. */
  setCode(slot: number, code: number): void {
    this.#codes[slot] = code
  }

  set(slot: number, code: number, incarnation: number, changedAt: number): void {
    if (slot >= this.length) this.#grow(slot)
    this.#codes[slot] = code
    this.#incarnations[slot] = incarnation
    this.#changedAt[slot] = changedAt
  }

  #has(slot: number): boolean {
    return slot >= 0 && slot < this.#codes.length
  }

  /**
   * Grows the arrays to include `slot`. Spare capacity is only 25%, because every simulated node has its own arrays.
   */
  #grow(slot: number): void {
    const length = Math.max(8, Math.ceil((slot + 1) * 1.25))
    const memory = new ArrayBuffer(length * BYTES)
    this.#changedAt = copied(this.#changedAt, new Float64Array(memory, 0, length))
    this.#incarnations = copied(this.#incarnations, new Uint32Array(memory, length * 8, length))
    this.#codes = copied(this.#codes, new Uint8Array(memory, length * 12, length))
  }
}

const BYTES = Float64Array.BYTES_PER_ELEMENT + Uint32Array.BYTES_PER_ELEMENT + 1

function copied<A extends { set(from: A): void }>(from: A, to: A): A {
  to.set(from)
  return to
}
