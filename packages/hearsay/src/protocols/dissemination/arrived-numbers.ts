/** Numbers that are told apart at first. */
const FEWEST_APART = 32
/** Numbers that are told apart at most: what lies further behind the latest counts as arrived. */
export const MAX_APART = 4096

/**
 * Which messages of one source, which counts them from 0, have arrived: a bit for each of the latest. It takes more bits
 * only while some are missing.
 */
export class ArrivedNumbers {
  #latest = -1
  #bits = new Uint32Array(FEWEST_APART / 32)

  has(number: number): boolean {
    if (number > this.#latest) return false
    return number <= this.#latest - this.#apart || (this.#wordOf(number) & bitOf(number)) !== 0
  }

  /** @returns whether it is new */
  add(number: number): boolean {
    if (this.has(number)) return false
    if (number > this.#latest) this.#advance(number)
    this.#bits[(number >>> 5) & (this.#bits.length - 1)] = this.#wordOf(number) | bitOf(number)
    return true
  }

  get #apart(): number {
    return this.#bits.length * 32
  }

  #wordOf(number: number): number {
    return this.#bits[(number >>> 5) & (this.#bits.length - 1)] as number
  }

  /** The places of the oldest numbers are those of the new ones. */
  #advance(latest: number): void {
    while (this.#apart < MAX_APART && this.#wouldForget(latest)) this.#widen()
    for (let number = Math.max(this.#latest + 1, latest - this.#apart + 1); number <= latest; number++) {
      this.#bits[(number >>> 5) & (this.#bits.length - 1)] = this.#wordOf(number) & ~bitOf(number)
    }
    this.#latest = latest
  }

  /** Whether something that is missing would have no place any more. */
  #wouldForget(latest: number): boolean {
    const through = latest - this.#apart
    if (through > this.#latest) return true
    for (let number = Math.max(0, this.#latest - this.#apart + 1); number <= through; number++) {
      if (!this.has(number)) return true
    }
    return false
  }

  #widen(): void {
    const wider = new Uint32Array(this.#bits.length * 2)
    for (let number = Math.max(0, this.#latest - this.#apart + 1); number <= this.#latest; number++) {
      const at = (number >>> 5) & (wider.length - 1)
      if (this.has(number)) wider[at] = (wider[at] as number) | bitOf(number)
    }
    for (let number = Math.max(0, this.#latest - 2 * this.#apart + 1); number <= this.#latest - this.#apart; number++) {
      const at = (number >>> 5) & (wider.length - 1)
      wider[at] = (wider[at] as number) | bitOf(number) // as it counted until now
    }
    this.#bits = wider
  }
}

function bitOf(number: number): number {
  return 1 << (number & 31)
}
