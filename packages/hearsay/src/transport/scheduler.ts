import { Fifo, type TokenBucket } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import { CLASSES } from './frames.ts'
import type { TransportOptions } from './ports.ts'
import { bucketFor, type Sender, type StormControl } from './storm-control.ts'

/** How long messages are delivered before the event loop gets a turn, in milliseconds. */
const BUDGET_MS = 4
/** While handlers are faster than this, the clock is read only every {@link FAST_STRIDE} messages. */
const FAST_MS = 0.25
const FAST_STRIDE = 4
/** A sender's time per round. It is also used up by 64 messages, so that senders take turns in virtual time. */
const QUANTUM_MS = 0.25
const MIN_MESSAGE_MS = QUANTUM_MS / 64
/** The most that one measurement costs a sender, because it may include a pause of the process. */
const MAX_CHARGE_MS = 50
/** How often empty token buckets are checked. */
const THROTTLE_MS = 10
/** libuv reads at most this many datagrams in a turn of the event loop, so more are probably waiting in the socket. */
const DATAGRAMS_PER_TURN = 32

/**
 * Decides which queue is served next: the highest class first, and round-robin within a class. Each lower class goes
 * first in one turn out of eight, so that it cannot starve.
 */
export class ClassScheduler<T> {
  readonly #classes: readonly Fifo<T>[] = [new Fifo(), new Fifo(), new Fifo()]
  #turn = 0
  #size = 0

  get isEmpty(): boolean {
    return this.#size === 0
  }

  /** @param trafficClass - A value of {@link CLASSES}. */
  add(queue: T, trafficClass: number): void {
    this.#classes[trafficClass]?.push(queue)
    this.#size++
  }

  /** Removes and returns the queue whose turn it is. */
  next(): T | undefined {
    if (this.#size === 0) return undefined
    this.#size--
    this.#turn = (this.#turn + 1) % 8
    const first = this.#turn === 0 ? CLASSES.bulk : this.#turn === 4 ? CLASSES.messages : CLASSES.control
    let queue = this.#classes[first]?.shift()
    for (let i = 0; queue === undefined; i++) queue = (this.#classes[i] as Fifo<T>).shift()
    return queue
  }
}

/** A queue of received messages. */
export interface DeliveryQueue {
  /** A value of {@link CLASSES}. It orders the queue only among those of its sender. */
  trafficClass: number
  /**
   * Delivers one message, and returns its size in bytes, or 0 if there was none. A queue that has more must add itself
   * to the {@link DeliveryLoop} again.
   */
  deliverNext(): number
}

/** The queues of a sender that has messages waiting. */
interface Backlog {
  readonly sender: Sender
  readonly queues: ClassScheduler<DeliveryQueue>
  creditMs: number
}

/**
 * Delivers a node's received messages within a time budget, so that slow handlers cannot starve failure detection.
 * Senders get equal time, however many queues they use, by deficit round robin (Shreedhar and Varghese, 1995).
 */
export class DeliveryLoop {
  readonly #options: TransportOptions
  readonly #control: StormControl
  readonly #total: TokenBucket | undefined
  readonly #backlogs = new Map<Sender, Backlog>()
  readonly #ready = new Fifo<Backlog>()
  /** The backlogs whose sender's token bucket is empty. */
  readonly #throttled: Backlog[] = []
  #serving: DeliveryQueue | undefined
  /** The time spent in handlers, and the datagrams that were read, since the loop last yielded. */
  #spentMs = 0
  #datagrams = 0
  #isRequested = false
  #isYielding = false
  #isWaitingForTokens = false
  #isClosed = false

  constructor(options: TransportOptions, control: StormControl) {
    this.#options = options
    this.#control = control
    this.#total = bucketFor(options.storm?.totalRate)
  }

  /** Schedules one call of `deliverNext`. Call {@link run} afterwards. */
  add(queue: DeliveryQueue, from: PeerId): void {
    const sender = this.#control.senderAt(from)
    let backlog = this.#backlogs.get(sender)
    if (backlog === undefined) {
      this.#backlogs.set(sender, (backlog = { sender, queues: new ClassScheduler(), creditMs: QUANTUM_MS }))
      this.#ready.push(backlog)
      sender.isBacklogged = true
    }
    backlog.queues.add(queue, queue.trafficClass)
  }

  /** Gives the queue that is being served the class of its message, in place of the one that the sender chose. */
  classify(trafficClass: number): void {
    if (this.#serving !== undefined && this.#options.storm !== undefined) this.#serving.trafficClass = trafficClass
  }

  /** Keeps the work that is being done from counting toward a storm, because this node has asked for it. */
  markRequested(): void {
    this.#isRequested = true
  }

  /** Like {@link run}, after a datagram has been read. */
  onDatagram(): void {
    if (this.#isYielding && this.#options.storm !== undefined) this.#datagrams++
    this.run()
  }

  /** Delivers messages now as far as the budget allows, and the rest in later turns of the event loop. */
  run(): void {
    if (this.#isYielding || this.#ready.length === 0) return
    let now = this.#options.host.elapsed()
    for (let backlog = this.#ready.first; backlog !== undefined && !this.#isClosed; backlog = this.#ready.first) {
      if (backlog.queues.isEmpty) {
        this.#backlogs.delete(backlog.sender)
        backlog.sender.isBacklogged = false
      } else if (this.#spentMs >= BUDGET_MS) return this.#yield()
      else if ((this.#total?.level(now) ?? 1) <= 0) return this.#waitForTokens()
      else if ((backlog.sender.messageBucket?.level(now) ?? 1) <= 0) {
        this.#throttled.push(backlog)
        this.#waitForTokens()
      } else if (backlog.creditMs <= 0) {
        backlog.creditMs += QUANTUM_MS
        this.#ready.push(backlog)
      } else {
        now = this.#serve(backlog, now)
        continue
      }
      this.#ready.shift()
    }
    if (this.#spentMs >= BUDGET_MS) this.#yield()
  }

  close(): void {
    this.#isClosed = true
  }

  /** Delivers a sender's messages until its credit is used up, or one under a rate limit. Returns the time. */
  #serve(backlog: Backlog, startedAt: number): number {
    const { sender, queues } = backlog
    const isMetered = this.#total !== undefined || sender.messageBucket !== undefined
    let before = startedAt
    let stride = 1
    let busyMs = 0
    do {
      let tokens = 0
      for (let i = 0; i < stride && !this.#isClosed; i++) {
        this.#serving = queues.next()
        tokens += Math.ceil((this.#serving?.deliverNext() ?? 0) / 1024)
      }
      const now = this.#options.host.elapsed()
      const ms = now - before
      this.#total?.take(tokens, now)
      sender.messageBucket?.take(tokens, now)
      this.#spentMs += ms
      if (!this.#isRequested) busyMs += ms
      this.#isRequested = false
      backlog.creditMs -= Math.max(Math.min(ms, MAX_CHARGE_MS), tokens * (isMetered ? QUANTUM_MS : MIN_MESSAGE_MS))
      stride = ms < FAST_MS ? FAST_STRIDE : 1
      before = now
      if (isMetered) break
    } while (backlog.creditMs > 0 && !queues.isEmpty && !this.#isClosed)
    this.#serving = undefined
    this.#control.charge(sender, busyMs, before)
    return before
  }

  #waitForTokens(): void {
    this.#control.onThrottled()
    if (this.#isWaitingForTokens) return
    this.#isWaitingForTokens = true
    this.#options.host.schedule(THROTTLE_MS, () => {
      this.#isWaitingForTokens = false
      for (const backlog of this.#throttled.splice(0)) this.#ready.push(backlog)
      this.run()
    })
  }

  /**
   * While datagrams pile up in the socket, where probes would be lost among them, the loop takes shorter turns. It still
   * gets as much time as the rest of the event loop.
   */
  #yield(): void {
    const { host } = this.#options
    const yieldedAt = host.elapsed()
    this.#isYielding = true
    host.defer(() => {
      const turnMs = this.#datagrams < DATAGRAMS_PER_TURN ? BUDGET_MS : Math.max(QUANTUM_MS, host.elapsed() - yieldedAt)
      this.#isYielding = false
      this.#spentMs = Math.max(0, BUDGET_MS - turnMs)
      this.#datagrams = 0
      this.run()
    })
  }
}
