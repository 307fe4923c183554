import { Fifo } from '../base/fifo.ts'
import type { Host } from '../host/host.ts'
import { CLASSES } from './frames.ts'

/** How long messages are delivered before the event loop gets a turn, in milliseconds. */
const BUDGET_MS = 4
/** While handlers are faster than this, the clock is read only every {@link FAST_STRIDE} messages. */
const FAST_MS = 0.25
const FAST_STRIDE = 4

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
  /** Delivers one message. A queue that has more must add itself to the {@link DeliveryLoop} again. */
  deliverNext(): void
}

/** Delivers a node's received messages within a time budget, so that slow handlers cannot starve failure detection. */
export class DeliveryLoop {
  readonly #host: Pick<Host, 'elapsed' | 'defer'>
  readonly #ready = new ClassScheduler<DeliveryQueue>()
  /** The time spent in handlers since the loop last yielded. */
  #spentMs = 0
  #isYielding = false
  #isClosed = false

  constructor(host: Pick<Host, 'elapsed' | 'defer'>) {
    this.#host = host
  }

  /** Schedules one call of `deliverNext`. Call {@link run} afterwards. */
  add(queue: DeliveryQueue, trafficClass: number): void {
    this.#ready.add(queue, trafficClass)
  }

  /** Delivers messages now as far as the budget allows, and the rest in later turns of the event loop. */
  run(): void {
    if (this.#isYielding || this.#ready.isEmpty) return
    let stride = 1
    let before = this.#host.elapsed()
    while (!this.#ready.isEmpty && !this.#isClosed) {
      for (let i = 0; i < stride && !this.#isClosed; i++) this.#ready.next()?.deliverNext()
      const now = this.#host.elapsed()
      this.#spentMs += now - before
      if (this.#spentMs >= BUDGET_MS) return this.#yield()
      stride = now - before < FAST_MS ? FAST_STRIDE : 1
      before = now
    }
  }

  close(): void {
    this.#isClosed = true
  }

  #yield(): void {
    this.#isYielding = true
    this.#host.defer(() => {
      this.#isYielding = false
      this.#spentMs = 0
      this.run()
    })
  }
}
