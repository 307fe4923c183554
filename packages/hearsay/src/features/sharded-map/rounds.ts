import type { Request } from './request.ts'
import type { Timer, Timers } from './timers.ts'

/** With fewer requests in flight, a request is sent at once. */
const BUSY_REQUESTS = 8
/** This many requests share their messages well enough, so they wait no longer. */
const FULL_REQUESTS = 128
/**
 * Requests wait for a round in steps of `stepMs`, for as long as each step ends some of its requests. Otherwise it has a
 * slow holder, which must not delay the other keys.
 */
const WAIT = { stepMs: 10, maxSteps: 4 } as const

/**
 * Sends the requests of a busy member in rounds: those that are called during one round leave together when it has ended.
 * A round takes a few messages for each member, however many requests it has.
 */
export class Rounds {
  readonly #timers: Timers
  readonly #onEnd: () => void
  /** The number of the requests that are being sent, or of the round that is running. */
  #number = 1
  /** The requests with that number that have not ended. */
  #open = 0
  /** The requests of any number that have not ended. */
  #inFlight = 0
  #isRunning = false
  #held: Request[] = []
  /** Set while requests are held. */
  #timer: Timer | undefined

  /** @param onEnd - Called when the running round should end. It must soon call {@link end}. */
  constructor(timers: Timers, onEnd: () => void) {
    this.#timers = timers
    this.#onEnd = onEnd
  }

  get isFull(): boolean {
    return this.#held.length >= FULL_REQUESTS
  }

  /** Returns whether a request may be sent now. Otherwise it is held until {@link end}. */
  admit(request: Request, now: number): boolean {
    if (this.#isRunning) {
      this.#held.push(request)
      if (this.#timer === undefined) this.#wait(now, 1)
      return false
    }
    request.rounds = this
    request.round = this.#number
    this.#open++
    this.#inFlight++
    return true
  }

  /** Call it after a batch of requests. Its requests become a round if the member is busy. */
  onSent(): void {
    if (this.#isRunning || this.#open === 0) return
    if (this.#inFlight >= BUSY_REQUESTS) this.#isRunning = true
    else this.#advance()
  }

  /** Call it once for each request that has been admitted. */
  onFinished({ round }: Request): void {
    this.#inFlight--
    const isLastOfRound = round === this.#number && --this.#open === 0 && this.#isRunning
    if (isLastOfRound && this.#held.length > 0) this.#onEnd()
    else if (isLastOfRound) this.end()
  }

  /** Ends the running round, if there is one, and returns the requests that have waited for it. */
  end(): Request[] {
    const held = this.#held
    this.#timers.clear(this.#timer)
    this.#timer = undefined
    this.#held = []
    this.#isRunning = false
    this.#advance()
    return held
  }

  #wait(now: number, step: number): void {
    const openBefore = this.#open
    const onTimeout = (): void =>
      this.#open < openBefore && step < WAIT.maxSteps ? this.#wait(now + WAIT.stepMs, step + 1) : this.#onEnd()
    this.#timer = this.#timers.set(now, WAIT.stepMs, onTimeout, undefined)
  }

  #advance(): void {
    this.#number++
    this.#open = 0
  }
}
