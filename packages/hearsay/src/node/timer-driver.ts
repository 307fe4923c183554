import { TimerHeap } from '../base/timer-heap.ts'
import type { TimerId } from '../core/env.ts'
import { PausableClock } from './pausable-clock.ts'

/** Callbacks of a {@link TimerDriver}. */
export interface TimerTarget {
  onTimer(kind: number, key: number): void
  /** The process was unable to run for `ms` milliseconds. */
  onLag(ms: number): void
  /** Called after a batch of timers has fired. */
  afterTimers(): void
}

/** A timer that fires later than this indicates a blocked event loop. Smaller delays are normal jitter. */
const LAG_THRESHOLD_MS = 50
/** The longest delay that `setTimeout` supports. Longer delays fire immediately. */
export const MAX_DELAY_MS = 0x7fffffff
/** The maximum number of event loop turns spent reading the backlog after a stall. */
const MAX_DRAIN_TURNS = 64
/** libuv reads at most this many datagrams per socket and turn. A turn with fewer has emptied the socket. */
const MAX_DATAGRAMS_PER_TURN = 32

/**
 * Runs all of a node's protocol timers on one OS timer.
 *
 * If that timer fires late, the clock is paused at the due time and the pending packets are read before any protocol
 * timer fires. An ack that sat in the socket buffer during the stall therefore still counts.
 */
export class TimerDriver {
  readonly #timers = new TimerHeap()
  readonly #clock: PausableClock
  readonly #target: TimerTarget
  #osTimer: NodeJS.Timeout | undefined
  #immediate: NodeJS.Immediate | undefined
  #armedAt = Number.POSITIVE_INFINITY
  /** The latest time returned to a caller. The clock is never paused before it, so it stays monotonic. */
  #reportedAt = 0
  #isFiring = false
  #isClosed = false
  #datagramsInTurn = 0
  #peakLagMs = 0

  constructor(target: TimerTarget, clock: PausableClock = new PausableClock()) {
    this.#target = target
    this.#clock = clock
  }

  /** Returns the milliseconds for which the node has been able to run. Constant while timers are firing. */
  now(): number {
    if (!this.#isFiring) {
      this.onInput()
      this.#reportedAt = this.#clock.now()
    }
    return this.#reportedAt
  }

  /** The recent event loop lag in milliseconds: the peak value, decaying by 10% with each timer. */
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

  /** Detects a stall before the OS timer does. Must be called before each input is handled. */
  onInput(): void {
    if (!this.#clock.isPaused && this.#clock.now() - this.#armedAt > LAG_THRESHOLD_MS) this.#onLag()
  }

  /** Like {@link onInput}, and counts the datagram to detect whether more are pending. */
  onDatagram(): void {
    this.#datagramsInTurn++
    this.onInput()
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#osTimer)
    clearImmediate(this.#immediate)
  }

  #arm(dueAt: number): void {
    clearTimeout(this.#osTimer)
    this.#armedAt = dueAt
    if (dueAt === Number.POSITIVE_INFINITY || this.#isClosed || this.#clock.isPaused) return
    const delayMs = Math.min(MAX_DELAY_MS, Math.max(0, dueAt - this.#clock.now()))
    this.#osTimer = setTimeout(() => this.#onOsTimer(), delayMs)
  }

  #onOsTimer(): void {
    if (this.#isClosed || this.#clock.isPaused) return
    const late = this.#clock.now() - this.#armedAt
    this.#peakLagMs = Math.max(late, this.#peakLagMs * 0.9)
    if (late > LAG_THRESHOLD_MS) this.#onLag()
    else this.#fire()
  }

  #onLag(): void {
    const lost = this.#clock.pauseAt(Math.max(this.#armedAt, this.#reportedAt))
    this.#peakLagMs = Math.max(lost, this.#peakLagMs)
    clearTimeout(this.#osTimer)
    this.#target.onLag(lost)
    this.#drain(MAX_DRAIN_TURNS)
  }

  /** Yields to the event loop until the socket backlog has been read, then fires the timers. */
  #drain(turns: number): void {
    this.#immediate = setImmediate(() => {
      this.#datagramsInTurn = 0 // the two immediates enclose one full turn
      this.#immediate = setImmediate(() => {
        if (this.#isClosed) return
        if (this.#datagramsInTurn >= MAX_DATAGRAMS_PER_TURN && turns > 0) this.#drain(turns - 1)
        else {
          this.#clock.resume()
          this.#fire()
        }
      })
    })
  }

  #fire(): void {
    this.#reportedAt = this.#clock.now()
    this.#isFiring = true
    for (
      let timer = this.#timers.pop(this.#reportedAt);
      timer !== undefined;
      timer = this.#timers.pop(this.#reportedAt)
    ) {
      this.#target.onTimer(timer.kind, timer.key)
    }
    this.#target.afterTimers()
    this.#isFiring = false
    this.#arm(this.#timers.nextAt())
  }
}
