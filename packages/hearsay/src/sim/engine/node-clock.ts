/**
 * A node's local clock. It follows virtual time at a rate set by the node's drift, and stops while the node is paused.
 * The clock is monotonic: if it is set back by some amount, it stands still for that long instead.
 */
export class NodeClock {
  #rate: number
  /** The local clock's reading at the virtual tick `#since`. */
  #local: number
  #since: number
  #floor = 0
  #pausedAt: number | undefined

  constructor(tick = 0, rate = 1) {
    this.#local = tick
    this.#since = tick
    this.#rate = rate
  }

  get isPaused(): boolean {
    return this.#pausedAt !== undefined
  }

  /** Local ticks per virtual tick. */
  get rate(): number {
    return this.#rate
  }

  /**
   * Returns the virtual tick from which a new timer counts its delay. This is `tick`, unless the node is paused. A
   * paused node uses the tick at which the pause began.
   */
  base(tick: number): number {
    return this.#pausedAt ?? tick
  }

  /** Returns the local tick at a virtual tick. */
  read(tick: number): number {
    const local = this.#local + (this.base(tick) - this.#since) * this.#rate
    return local > this.#floor ? local : this.#floor
  }

  pause(tick: number): void {
    this.#pausedAt ??= tick
  }

  /** Resumes the clock and returns the length of the pause in virtual ticks. */
  resume(tick: number): number {
    const missed = tick - this.base(tick)
    this.#since += missed
    this.#pausedAt = undefined
    return missed
  }

  /** Changes the rate from `tick` onward. */
  setRate(tick: number, rate: number): void {
    const base = this.base(tick)
    this.#local += (base - this.#since) * this.#rate
    this.#since = base
    this.#rate = rate
  }

  /** Moves the clock by a number of local ticks, which may be negative. */
  jump(tick: number, ticks: number): void {
    this.#floor = this.read(tick)
    this.#local += ticks
  }
}
