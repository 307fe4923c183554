import { randomFloat } from 'hearsay-common'
import type { Env, Layer, LayerEvent, Message, PeerId } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import { SWIM_TAGS } from 'hearsay/unstable'
import { type Gate, GatedEnv } from './gated-env.ts'

/** Describes the threads of a simulated process. */
export interface ThreadModel {
  /** Returns the id of the thread that handles this kind of timer, or `undefined` if the timer gets its own thread. */
  readonly threadOf: (timerKind: number) => number | undefined
  /** Returns whether a timer is periodic. When a blocked thread resumes, it handles periodic timers last. */
  readonly isTick: (timerKind: number) => boolean
  /**
   * Returns the tick interval for this kind of timer, in milliseconds. The timer is delayed until the next tick, and
   * each process ticks at a random offset. With 0, the timer is not delayed.
   */
  readonly tickerMs: (timerKind: number) => number
  /** The time that the reader thread needs per datagram, in milliseconds. */
  readonly readMs: number
  /** A stream fails if its first bytes are held back for longer than this many milliseconds. */
  readonly streamTimeoutMs: number
}

/**
 * A simulated multithreaded process that can be blocked. After `close()` and until `open()`, each thread blocks as soon
 * as it tries to send or receive.
 *
 * A thread's timers keep firing until that thread blocks. One thread reads all datagrams, so a backlog takes time to
 * drain. Each stream has its own thread.
 */
export class BlockedProcess<L extends Layer = Layer> implements Layer, Gate {
  readonly inner: L
  readonly #env: Env
  readonly #gatedEnv: GatedEnv
  readonly #threads: ThreadModel
  readonly #phase: number
  readonly #blockedThreads = new Set<number>()
  #running: number | undefined
  #held: (() => void)[] = []
  #ticks: (() => void)[] = []
  #streams: (() => void)[] = []
  readonly #unread: (() => void)[] = []
  #isReading = false

  constructor(env: Env, create: (env: Env) => L, threads: ThreadModel) {
    this.#env = env
    this.#threads = threads
    this.#phase = randomFloat(() => env.random())
    this.#gatedEnv = new GatedEnv(
      env,
      (send, channel) => this.#hold(send, channel),
      (delayMs, kind) => this.#untilTick(delayMs, threads.tickerMs(kind)),
    )
    this.inner = create(this.#gatedEnv)
  }

  close(): void {
    this.#gatedEnv.isClosed = true
  }

  /**
   * Unblocks the process. The backlog runs in this order: streams, blocked threads, overdue periodic timers, datagrams.
   */
  open(): void {
    this.#gatedEnv.isClosed = false
    this.#blockedThreads.clear()
    const pending = [...this.#streams, ...this.#held, ...this.#ticks]
    this.#held = []
    this.#ticks = []
    this.#streams = []
    for (const action of pending) action()
    this.#read()
  }

  start(): void {
    this.inner.start()
  }

  onMessage(from: PeerId, message: Message): void {
    const handle = (): void => this.inner.onMessage(from, message)
    if (STREAMED.has(message.tag)) this.#handleStream(handle)
    else if (this.#gatedEnv.isClosed || this.#unread.length > 0) this.#unread.push(handle)
    else handle()
  }

  onEvent(event: LayerEvent): void {
    this.#handleStream(() => this.inner.onEvent(event))
  }

  onTimer(kind: number, key: number): void {
    if (kind === READ) return this.#resumeReading()
    const action = (): void => this.inner.onTimer(kind, key)
    const thread = this.#threads.threadOf(kind)
    if (!this.#gatedEnv.isClosed) action()
    else if (thread === undefined || !this.#blockedThreads.has(thread)) this.#runIn(thread, action)
    else if (this.#threads.isTick(kind)) this.#ticks.push(action)
    else this.#held.push(action)
  }

  #runIn(thread: number | undefined, action: () => void): void {
    this.#running = thread
    action()
    this.#running = undefined
  }

  #hold(send: () => void, channel: Channel): void {
    const since = this.#env.now()
    const isInTime = (): boolean => channel !== 'stream' || this.#env.now() - since <= this.#threads.streamTimeoutMs
    this.#held.push(() => {
      if (isInTime()) send()
    })
    if (this.#running !== undefined) this.#blockedThreads.add(this.#running)
  }

  #untilTick(delayMs: number, tickerMs: number): number {
    if (tickerMs === 0) return delayMs
    const now = this.#env.now()
    const ticks = Math.ceil((now + delayMs) / tickerMs - this.#phase - ROUNDING)
    return Math.max(0, (ticks + this.#phase) * tickerMs - now)
  }

  #handleStream(handle: () => void): void {
    if (this.#gatedEnv.isClosed) this.#streams.push(handle)
    else handle()
  }

  #read(): void {
    if (this.#gatedEnv.isClosed || this.#isReading) return
    this.#unread.shift()?.()
    if (this.#unread.length === 0) return
    this.#isReading = true
    this.#env.setTimer(this.#threads.readMs, READ, 0)
  }

  #resumeReading(): void {
    this.#isReading = false
    this.#read()
  }
}

/** Tolerance for floating-point error in sums of times, as a fraction of a tick. */
const ROUNDING = 1e-6

const STREAMED: ReadonlySet<number> = new Set([
  SWIM_TAGS.pushPull,
  SWIM_TAGS.pushPullReply,
  SWIM_TAGS.streamPing,
  SWIM_TAGS.streamAck,
  SWIM_TAGS.refusal,
])

/** The timer kind for the reader thread. It must differ from the timer kinds of layers and of `BusyProcess`. */
const READ = 0xfffe
