import type { Request } from './request.ts'
import type { Timer, Timers } from './timers.ts'

/** With fewer writes in flight, a write is sent at once. */
const BUSY_WRITES = 8
/** This many writes share their messages well enough, so they wait no longer. */
const FULL_WRITES = 128
/** The longest wait for a round. One that takes longer has a slow holder, which must not delay the other keys. */
const MAX_WAIT_MS = 10

/**
 * Sends the writes of a busy member in rounds: those that are called during one round leave together when it has ended.
 * A write takes four messages, and a round takes about four for each member, however many writes it has.
 */
export class Rounds {
  readonly #timers: Timers
  readonly #onEnd: () => void
  /** The number of the writes that are being sent, or of the round that is running. */
  #number = 1
  /** The writes with that number that have not ended. */
  #open = 0
  /** The writes of any number that have not ended. */
  #inFlight = 0
  #isRunning = false
  #held: Request[] = []
  /** Set while writes are held. */
  #timer: Timer | undefined

  /** @param onEnd - Called when the running round should end. It must soon call {@link end}. */
  constructor(timers: Timers, onEnd: () => void) {
    this.#timers = timers
    this.#onEnd = onEnd
  }

  get isFull(): boolean {
    return this.#held.length >= FULL_WRITES
  }

  /** Returns whether a write may be sent now. Otherwise it is held until {@link end}. */
  admit(request: Request, now: number): boolean {
    if (this.#isRunning) {
      this.#held.push(request)
      this.#timer ??= this.#timers.set(now, MAX_WAIT_MS, this.#onEnd, undefined)
      return false
    }
    request.round = this.#number
    this.#open++
    this.#inFlight++
    return true
  }

  /** Call it after a batch of requests. Its writes become a round if the member is busy. */
  onSent(): void {
    if (this.#isRunning || this.#open === 0) return
    if (this.#inFlight >= BUSY_WRITES) this.#isRunning = true
    else this.#advance()
  }

  /** Call it once for each request. */
  onFinished({ round }: Request): void {
    if (round === 0) return
    this.#inFlight--
    if (round === this.#number && --this.#open === 0 && this.#isRunning) this.#onEnd()
  }

  /** Ends the running round, if there is one, and returns the writes that have waited for it. */
  end(): Request[] {
    const held = this.#held
    this.#timers.clear(this.#timer)
    this.#timer = undefined
    this.#held = []
    this.#isRunning = false
    this.#advance()
    return held
  }

  #advance(): void {
    this.#number++
    this.#open = 0
  }
}
