import type { Timer, Timers } from './timers.ts'

/** A callback that makes this many requests is a burst. */
const BURST_REQUESTS = 8
/** This many requests share their messages well enough, so they wait no longer. */
const FULL_REQUESTS = 128
/**
 * Requests wait for a round in steps of `stepMs`, for as long as each step ends some of its requests. Otherwise it has a
 * slow holder, which must not delay the other keys.
 */
const WAIT = { stepMs: 10, maxSteps: 4 } as const

/** A request, as {@link Rounds} sees it. */
export interface Member {
  /** The rounds that the request belongs to, if any. */
  rounds: { onFinished(request: Member): void } | undefined
  /** The number of its round there. It is 0 while the request is held. */
  round: number
}

/**
 * Sends requests that come in bursts in rounds: those that are called during one round leave together when it has ended.
 * A round takes a few messages for each member, however many requests it has. Requests that come one by one form no
 * rounds, however many are in flight, because their callers would only wait longer.
 */
export class Rounds<Request extends Member> {
  readonly #timers: Timers
  readonly #onEnd: () => void
  /** The number of the requests that are being sent, or of the round that is running. */
  #number = 1
  /** The requests with that number that have not ended. */
  #open = 0
  /** The new requests of the current batch. */
  #new = 0
  /** Whether there has been a burst since the last round began. */
  #hadBurst = false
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
    if (request.rounds === undefined) this.#new++
    request.rounds = this
    if (this.#isRunning) {
      this.#held.push(request)
      if (this.#timer === undefined) this.#wait(now, 1)
      return false
    }
    request.round = this.#number
    this.#open++
    return true
  }

  /** Call it after a batch of requests. They become a round if there has been a burst. */
  onSent(): void {
    this.#hadBurst ||= this.#new >= BURST_REQUESTS
    this.#new = 0
    if (this.#isRunning) return
    this.#isRunning = this.#hadBurst && this.#open >= BURST_REQUESTS
    this.#hadBurst = false
    if (!this.#isRunning && this.#open > 0) this.#advance()
  }

  /** Call it once for each request that has been passed to {@link admit}. */
  onFinished({ round }: Member): void {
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
