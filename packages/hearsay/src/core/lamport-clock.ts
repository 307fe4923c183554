/** The highest time that a Lamport clock accepts from a peer. It is 2^52, half of the safe integer range. */
export const MAX_WITNESSED_TIME = 0x10000000000000
/** The largest jump that an unsolicited message may cause in a Lamport clock: 2^20. */
export const MAX_TIME_STEP = 0x100000

/**
 * Returns the highest acceptable Lamport time: 2^50 plus the microseconds since 1970. The limit rises over time. With a
 * fixed limit, a clock that reached the limit could never advance again.
 */
export function maxLamportTime(wallMs: number): number {
  return Math.min(0x4000000000000 + 1000 * Math.floor(Math.max(0, wallMs)), MAX_WITNESSED_TIME)
}

/** A Lamport clock (Lamport, CACM 1978). As in Serf, it starts at 1, and its value is the time of the next event. */
export class LamportClock {
  readonly #wallClock: () => number
  #time = 1

  /** @param wallClock - Returns the milliseconds since the Unix epoch, for {@link maxLamportTime}. */
  constructor(wallClock: () => number) {
    this.#wallClock = wallClock
  }

  /** The time that this node's next event will get. */
  get time(): number {
    return this.#time
  }

  /** Returns the time for a local event and advances the clock. */
  tick(): number {
    return this.#time++
  }

  /**
   * Advances the clock past an observed time, unless the time is implausible.
   * @param mayJump - Whether the source may advance the clock by more than {@link MAX_TIME_STEP}.
   * @returns An error code if the time was rejected. The caller must then discard the input that carried the time.
   */
  witness(time: number, mayJump = false): 'ERR_OUT_OF_RANGE' | 'ERR_TOO_FAR_AHEAD' | undefined {
    if (time < this.#time) return undefined
    if (time > maxLamportTime(this.#wallClock())) return 'ERR_OUT_OF_RANGE'
    if (time - this.#time > MAX_TIME_STEP && !mayJump) return 'ERR_TOO_FAR_AHEAD'
    this.#time = time + 1
    return undefined
  }
}
