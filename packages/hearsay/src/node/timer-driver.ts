import { TimerHeap } from '../base/timer-heap.ts'
import type { TimerId } from '../core/env.ts'
import { RunningClock } from './running-clock.ts'

/** What the driver calls. */
export interface TimerTarget {
  onTimer(kind: number, key: number): void
  /** The process could not run for `ms`. */
  onLag(ms: number): void
  /** Called after a batch of timers. */
  afterTimers(): void
}

/** A timer that comes later than this means that the event loop was blocked; less is the system's usual jitter. */
const LAG_THRESHOLD_MS = 50
/** The system's timers take no longer delay; with one they would fire at once. */
export const LONGEST_DELAY_MS = 0x7fffffff
/** After a block, how many turns of the event loop may be spent on reading what has arrived meanwhile. */
const MAX_DRAIN_TURNS = 64
/** Datagrams that the event loop (libuv) takes from a socket in one turn, at most: if there were fewer, none is left. */
const DATAGRAMS_IN_TURN = 32

/**
 * Drives the timers of a node by one timer of the operating system. If that timer comes late, the clock stops where it should
 * have come, waiting packets are read first, and only then do timers fire: an ack that lay in the socket buffer while
 * we were blocked still counts.
 */
export class TimerDriver {
  readonly #timers = new TimerHeap()
  readonly #clock: RunningClock
  readonly #target: TimerTarget
  #osTimer: NodeJS.Timeout | undefined
  #immediate: NodeJS.Immediate | undefined
  #armedAt = Number.POSITIVE_INFINITY
  /** The last moment that anybody was told: the clock never stops before it. */
  #toldAt = 0
  #isFiring = false
  #isClosed = false
  #datagramsInTurn = 0
  #worstLagMs = 0

  constructor(target: TimerTarget, clock: RunningClock = new RunningClock()) {
    this.#target = target
    this.#clock = clock
  }

  /** Milliseconds of the node's life in which it could run. While timers fire time stands still. */
  now(): number {
    if (!this.#isFiring) {
      this.onInput()
      this.#toldAt = this.#clock.now()
    }
    return this.#toldAt
  }

  /** How late timers have come lately, ms: the worst, fading by a tenth with each timer. */
  get lagMs(): number {
    return this.#worstLagMs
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

  /** Must be called before an input is handled: notices a pause that the timer has not noticed yet. */
  onInput(): void {
    if (!this.#clock.isFrozen && this.#clock.now() - this.#armedAt > LAG_THRESHOLD_MS) this.#onLag()
  }

  /** The same, for a datagram: of these some may wait on. */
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
    if (dueAt === Number.POSITIVE_INFINITY || this.#isClosed || this.#clock.isFrozen) return
    const delayMs = Math.min(LONGEST_DELAY_MS, Math.max(0, dueAt - this.#clock.now()))
    this.#osTimer = setTimeout(() => this.#onOsTimer(), delayMs)
  }

  #onOsTimer(): void {
    if (this.#isClosed || this.#clock.isFrozen) return
    const late = this.#clock.now() - this.#armedAt
    this.#worstLagMs = Math.max(late, this.#worstLagMs * 0.9)
    if (late > LAG_THRESHOLD_MS) this.#onLag()
    else this.#fire()
  }

  #onLag(): void {
    const lost = this.#clock.freezeAt(Math.max(this.#armedAt, this.#toldAt))
    this.#worstLagMs = Math.max(lost, this.#worstLagMs)
    clearTimeout(this.#osTimer)
    this.#target.onLag(lost)
    this.#drain(MAX_DRAIN_TURNS)
  }

  /** Lets the event loop turn, which reads the sockets, until what had arrived is read. What comes on is not waited for. */
  #drain(turns: number): void {
    this.#immediate = setImmediate(() => {
      this.#datagramsInTurn = 0 // from here to the next one is a whole turn
      this.#immediate = setImmediate(() => {
        if (this.#isClosed) return
        if (this.#datagramsInTurn >= DATAGRAMS_IN_TURN && turns > 0) this.#drain(turns - 1)
        else {
          this.#clock.thaw()
          this.#fire()
        }
      })
    })
  }

  #fire(): void {
    this.#toldAt = this.#clock.now()
    this.#isFiring = true
    for (let timer = this.#timers.pop(this.#toldAt); timer !== undefined; timer = this.#timers.pop(this.#toldAt)) {
      this.#target.onTimer(timer.kind, timer.key)
    }
    this.#target.afterTimers()
    this.#isFiring = false
    this.#arm(this.#timers.nextAt())
  }
}
