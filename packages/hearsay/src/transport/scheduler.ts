import { Fifo, type TokenBucket } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { DeliveryQueue } from './class-scheduler.ts'
import type { TransportOptions } from './ports.ts'
import { bucketFor, type Sender, type StormControl } from './storm-control.ts'

/** How long the delivery loop may run before it yields to the event loop, in milliseconds. */
const BUDGET_MS = 4
/**
 * A handler that takes less time than this counts as fast. For a fast handler, the clock is read only once every {@link
 * FAST_STRIDE} messages.
 */
const FAST_MS = 0.25
const FAST_STRIDE = 4
/**
 * The handler time that each sender gets per turn. Each message is charged at least 1/64 of this time. Handlers take no
 * time in a simulation, so without that minimum a turn would never end.
 */
const QUANTUM_MS = 0.25
const MIN_MESSAGE_MS = QUANTUM_MS / 64
/**
 * The maximum time charged to a sender for one measurement of handler time. A longer measurement might include a pause
 * of the whole process.
 */
const MAX_CHARGE_MS = 50
/** How often to check whether rate-limited senders have tokens again. */
const THROTTLE_MS = 10
/**
 * The most datagrams that libuv reads in one turn of the event loop. If a turn reads this many, more are probably
 * waiting.
 */
const DATAGRAMS_PER_TURN = 32

/**
 * Delivers received messages within a time budget, so that slow handlers cannot starve failure detection. Each sender
 * gets equal time, regardless of how many queues it uses (deficit round robin; Shreedhar and Varghese, 1995).
 */
export class DeliveryLoop {
  readonly #options: TransportOptions
  readonly #control: StormControl
  readonly #total: TokenBucket | undefined
  readonly #ready = new Fifo<Sender>()
  /** The senders whose token bucket is empty. */
  readonly #throttled: Sender[] = []
  #serving: DeliveryQueue | undefined
  /** The time spent in handlers since the loop last yielded. */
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

  /** Schedules one call of `queue.deliverNext()`. Call {@link run} afterwards. */
  add(queue: DeliveryQueue, from: PeerId): void {
    const sender = this.#control.senderAt(from)
    if (!sender.isBacklogged) {
      sender.isBacklogged = true
      sender.creditMs = QUANTUM_MS
      this.#ready.push(sender)
    }
    sender.queues.add(queue, queue.trafficClass)
  }

  /**
   * Returns a peer's account if its message may be delivered at once, between {@link begin} and {@link end}: no other
   * message is waiting, the time budget is not used up, and no rate limit applies.
   */
  idleSender(peer: PeerId): Sender | undefined {
    const isBusy = this.#isYielding || this.#ready.length > 0 || this.#serving !== undefined || this.#isClosed
    const sender = isBusy || this.#total !== undefined ? undefined : this.#control.senderAt(peer)
    return sender?.messageBucket === undefined ? sender : undefined
  }

  /** Returns the time at which the delivery starts. */
  begin(queue: DeliveryQueue): number {
    this.#serving = queue
    return this.#options.host.elapsed()
  }

  end(sender: Sender, startedAt: number): void {
    const now = this.#options.host.elapsed()
    this.#serving = undefined
    this.#spentMs += now - startedAt
    this.#control.charge(sender, this.#isRequested ? 0 : now - startedAt, now)
    this.#isRequested = false
    if (this.#spentMs >= BUDGET_MS) this.#yield()
  }

  /** Sets the traffic class of the queue that is being delivered. This overrides the sender's choice. */
  classify(trafficClass: number): void {
    if (this.#serving !== undefined && this.#options.storm !== undefined) this.#serving.trafficClass = trafficClass
  }

  /** Records that this node asked for the current message. Such messages do not count toward overload. */
  markRequested(): void {
    this.#isRequested = true
  }

  /** Counts a datagram that has been read, and then calls {@link run}. */
  onDatagram(): void {
    if (this.#isYielding && this.#options.storm !== undefined) this.#datagrams++
    this.run()
  }

  /**
   * Delivers messages until the time budget is used up. Remaining messages are delivered in later turns of the event
   * loop.
   */
  run(): void {
    if (this.#isYielding || this.#ready.length === 0) return
    let now = this.#options.host.elapsed()
    for (let sender = this.#ready.first; sender !== undefined && !this.#isClosed; sender = this.#ready.first) {
      if (sender.queues.isEmpty) sender.isBacklogged = false
      else if (this.#spentMs >= BUDGET_MS) return this.#yield()
      else if ((this.#total?.level(now) ?? 1) <= 0) return this.#waitForTokens()
      else if ((sender.messageBucket?.level(now) ?? 1) <= 0) {
        this.#throttled.push(sender)
        this.#waitForTokens()
      } else if (sender.creditMs <= 0) {
        sender.creditMs += QUANTUM_MS
        this.#ready.push(sender)
      } else {
        now = this.#serve(sender, now)
        continue
      }
      this.#ready.shift()
    }
    if (this.#spentMs >= BUDGET_MS) this.#yield()
  }

  close(): void {
    this.#isClosed = true
  }

  /**
   * Delivers a sender's messages until the sender's time slice ends. Stops after one message if the sender is
   * rate-limited. Returns the current time.
   */
  #serve(sender: Sender, startedAt: number): number {
    const { queues } = sender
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
      sender.creditMs -= Math.max(Math.min(ms, MAX_CHARGE_MS), tokens * (isMetered ? QUANTUM_MS : MIN_MESSAGE_MS))
      stride = ms < FAST_MS ? FAST_STRIDE : 1
      before = now
      if (isMetered) break
    } while (sender.creditMs > 0 && !queues.isEmpty && !this.#isClosed)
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
      for (const sender of this.#throttled.splice(0)) this.#ready.push(sender)
      this.run()
    })
  }

  /**
   * Yields to the event loop, then resumes delivery. If datagrams are piling up, the next round of delivery is limited
   * to the duration of that pause. The limit leaves time to read the UDP socket, so that probes are not lost.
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
