/**
 * The highest remote time that a clock adopts: 2^52. A forged time at the top of the wire range (2^53 - 1) would leave
 * no later time to send. This limit leaves room for more events than any cluster will produce.
 */
export const MAX_WITNESSED_TIME = 0x10000000000000

/** A Lamport clock (Lamport, CACM 1978) with Serf's conventions: it starts at 1 and holds the next time to use. */
export class LamportClock {
  #time = 1

  /** The time that this node's next event will get. */
  get time(): number {
    return this.#time
  }

  /** Returns the time for a local event and advances the clock. */
  tick(): number {
    return this.#time++
  }

  /** Advances the clock past an observed time. Times above {@link MAX_WITNESSED_TIME} are ignored. */
  witness(time: number): void {
    if (time >= this.#time && time <= MAX_WITNESSED_TIME) this.#time = time + 1
  }
}
