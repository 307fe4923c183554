import { TimerHeap } from 'hearsay-common'
import { detached, rethrowLater } from 'hearsay-common/io'
import { nextTick, performance, setImmediate, setTimeout, type Timeout } from 'hearsay-common/node'
import type { TimerId } from '../core/env.ts'
import type { TimerTarget } from '../host/host.ts'

/**
 * A timer that is late by more than this many milliseconds indicates a blocked event loop. Smaller delays are normal
 * jitter.
 */
const LAG_THRESHOLD_MS = 50
/** The longest delay that `setTimeout` supports. With a longer delay, the timer fires immediately. */
export const MAX_DELAY_MS = 0x7fffffff
/** The maximum number of event loop turns spent reading the backlog after a stall. */
const MAX_DRAIN_TURNS = 64
/**
 * The maximum number of datagrams that libuv reads from a socket in one event loop turn. If libuv reads fewer, the
 * socket is empty.
 */
const MAX_DATAGRAMS_PER_TURN = 32

/**
 * Runs all of a node's protocol timers on one OS timer.
 *
 * If the OS timer fires late, the event loop has stalled. The driver then pauses the clock, and reads the waiting
 * packets before it fires any protocol timer. An ack that arrived during the stall therefore still counts as on time.
 */
export class TimerDriver {
  readonly #timers = new TimerHeap()
  readonly #clock: PausableClock
  #target: TimerTarget | undefined
  /** The error handler. It is not cleared when the driver stops, because callbacks still run while a node closes. */
  #onError: (error: unknown) => void = rethrowLater
  #osTimer: Timeout | undefined
  #armedAt = Number.POSITIVE_INFINITY
  /** The latest value that `now()` has returned. Pausing the clock must not set it back to before this value. */
  #reportedAt = 0
  /** Whether a handler is running. The clock stands still during a handler. */
  #isHandling = false
  #isFiring = false
  /** The actions that follow the current callback. */
  #afterwards: (() => void)[] = []
  #datagramsInTurn = 0
  #peakLagMs = 0
  /** The duration of an event loop stall, kept until it is reported to the {@link TimerTarget}. */
  #unreportedLagMs = 0

  constructor(clock: PausableClock = new PausableClock()) {
    this.#clock = clock
  }

  /** Starts firing timers, including those that were set earlier. */
  start(target: TimerTarget): void {
    this.#target = target
    this.#onError = (error) => target.onError(error)
    this.#arm(Math.max(this.#clock.now(), this.#timers.nextAt()))
  }

  /**
   * Returns the node's running time in milliseconds, excluding event loop stalls. The value does not advance while a
   * timer or an input is being handled. This method never calls the {@link TimerTarget}.
   */
  now(): number {
    if (this.#isHandling) return this.#reportedAt
    const now = this.#clock.now()
    if (now - this.#armedAt > LAG_THRESHOLD_MS && !this.#clock.isPaused) this.#pause()
    else this.#reportedAt = now
    return this.#reportedAt
  }

  /** The recent peak of the event loop lag, in milliseconds. It decays by 10% each time a timer fires. */
  get lagMs(): number {
    return this.#peakLagMs
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    const dueAt = this.#clock.now() + Math.max(0, delayMs)
    const timer = this.#timers.schedule(dueAt, kind, key)
    if (dueAt < this.#armedAt && !this.#isFiring) this.#arm(dueAt)
    return timer
  }

  clearTimer(timer: TimerId): void {
    this.#timers.cancel(timer)
  }

  /**
   * Runs an input handler. Before that, reports any event loop stall that has not been reported yet.
   * @param onError - Called if the handler throws, before the exception is reported to the target.
   */
  handleInput(handler: () => void, onError?: () => void): void {
    if (this.#isHandling) return handler()
    this.now()
    this.#isHandling = true
    try {
      this.#attempt(handler, onError)
      this.#finishCallback()
    } finally {
      this.#isHandling = false
    }
  }

  /** Reports a stall that has not been reported yet. Call it before acting for the application. */
  reportLag(): void {
    if (this.#isHandling) return
    this.now()
    if (this.#unreportedLagMs === 0) return
    this.#isHandling = true
    this.#attempt(() => {})
    this.#isHandling = false
    if (this.#afterwards.length > 0) this.#finishNextTick()
  }

  /**
   * Runs an action when the current input or timer has been handled. If the application is running instead, all its
   * actions share one `process.nextTick()`.
   */
  afterCallback(action: () => void): void {
    if (this.#afterwards.push(action) === 1 && !this.#isHandling) this.#finishNextTick()
  }

  /**
   * Like {@link handleInput}, but for a datagram. Also counts the datagrams in this event loop turn, to detect whether
   * more datagrams may be waiting in the socket.
   */
  handleDatagram(handler: () => void): void {
    this.#datagramsInTurn++
    this.handleInput(handler)
    // An answer clears its timeout, which would still wake an idle process.
    if (this.#timers.nextAt() > this.#armedAt && this.#reportedAt < this.#armedAt && !this.#isHandling)
      this.#arm(this.#timers.nextAt())
  }

  /** Stops the timers. The clock keeps running. */
  close(): void {
    this.#target = undefined
    this.#arm(Number.POSITIVE_INFINITY)
    this.#clock.resume()
  }

  #attempt(handler: () => void, onError?: () => void): void {
    try {
      this.#reportLag()
      handler()
    } catch (error) {
      onError?.()
      this.#onError(error)
    }
  }

  #finishCallback(): void {
    while (this.#afterwards.length > 0) {
      const actions = this.#afterwards
      this.#afterwards = []
      for (const action of actions) this.#attempt(action)
    }
  }

  #finishNextTick(): void {
    detached(() => nextTick(this.#onTick))
  }

  readonly #onTick = (): void => this.handleInput(() => {})

  #arm(dueAt: number): void {
    this.#osTimer?.close()
    this.#armedAt = this.#target === undefined ? Number.POSITIVE_INFINITY : dueAt
    if (this.#armedAt === Number.POSITIVE_INFINITY || this.#clock.isPaused) return
    const delayMs = Math.min(MAX_DELAY_MS, Math.max(0, dueAt - this.#clock.now()))
    this.#osTimer = detached(() => setTimeout(() => this.#onOsTimer(), delayMs))
  }

  #onOsTimer(): void {
    const late = this.#clock.now() - this.#armedAt
    this.#peakLagMs = Math.max(late, this.#peakLagMs * 0.9)
    if (late <= LAG_THRESHOLD_MS) return this.#fire()
    this.#pause()
    this.#reportLag()
  }

  #pause(): void {
    this.#reportedAt = Math.max(this.#armedAt, this.#reportedAt)
    this.#unreportedLagMs = this.#clock.pauseAt(this.#reportedAt)
    this.#peakLagMs = Math.max(this.#unreportedLagMs, this.#peakLagMs)
    this.#osTimer?.close()
    detached(() => this.#drain(MAX_DRAIN_TURNS))
  }

  #reportLag(): void {
    const ms = this.#unreportedLagMs
    if (ms === 0) return
    this.#unreportedLagMs = 0
    this.#target?.onLag(ms)
  }

  /** Yields to the event loop until the socket backlog has been read, then fires the timers. */
  #drain(turns: number): void {
    setImmediate(() => {
      this.#datagramsInTurn = 0 // the two immediates enclose one full turn
      setImmediate(() => {
        if (!this.#clock.isPaused) return // the driver has closed
        if (this.#datagramsInTurn >= MAX_DATAGRAMS_PER_TURN && turns > 0) return this.#drain(turns - 1)
        this.#reportLag()
        this.#clock.resume()
        this.#fire()
      })
    })
  }

  #fire(): void {
    const now = this.#clock.now()
    this.#reportedAt = now
    this.#isHandling = this.#isFiring = true
    try {
      for (let timer = this.#timers.pop(now); timer !== undefined; timer = this.#timers.pop(now)) {
        this.#target?.onTimer(timer.kind, timer.key)
      }
      this.#finishCallback()
    } finally {
      this.#isHandling = this.#isFiring = false
      this.#arm(this.#timers.nextAt())
    }
  }
}

/**
 * A monotonic clock that stops whenever the process cannot run, so that pauses do not cause timeouts. Such pauses
 * include a blocked event loop, SIGSTOP and a suspended machine.
 */
export class PausableClock {
  readonly #read: () => number
  #skippedMs = 0
  #pausedAt: number | undefined

  /** @param read - The underlying monotonic clock, in milliseconds. */
  constructor(read: () => number = () => performance.now()) {
    this.#read = read
    this.#skippedMs = read()
  }

  now(): number {
    return this.#pausedAt ?? this.#read() - this.#skippedMs
  }

  get isPaused(): boolean {
    return this.#pausedAt !== undefined
  }

  /**
   * Stops the clock and sets it to `time`, which may be slightly in the past. Returns the real milliseconds that have
   * passed since `time`.
   */
  pauseAt(time: number): number {
    this.#pausedAt ??= time
    return this.#read() - this.#skippedMs - time
  }

  /** Restarts the paused clock at the time where it stopped. */
  resume(): void {
    if (this.#pausedAt === undefined) return
    this.#skippedMs = this.#read() - this.#pausedAt
    this.#pausedAt = undefined
  }
}
