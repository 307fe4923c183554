import { Fifo } from 'hearsay-common'
import { CLASSES } from './frames.ts'

/**
 * Picks the next queue to serve: highest traffic class first, and round-robin within a class. Each lower class gets one
 * turn in eight, so that it does not starve.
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
  /** The queue's priority relative to the sender's other queues. One of {@link CLASSES}. */
  trafficClass: number
  /**
   * Delivers one message and returns its size in bytes, or 0 if the queue was empty. If messages remain, the queue must
   * add itself to the {@link DeliveryLoop} again.
   */
  deliverNext(): number
}
