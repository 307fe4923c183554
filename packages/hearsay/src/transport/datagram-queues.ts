import { Fifo } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { TransportContext } from './context.ts'
import { CLASSES } from './frames.ts'
import type { DeliveryQueue } from './class-scheduler.ts'
import type { Sender } from './storm-control.ts'

/** The maximum number of waiting messages, summed over all senders. */
const MAX_WAITING = 4096
const MAX_WAITING_BYTES = 16 * 2 ** 20
/** A message is dropped after waiting this long, so that the backlog clears soon after a flood ends. */
const MAX_WAIT_MS = 3000

interface Waiting {
  readonly tag: number
  readonly size: number
  readonly at: number
  readonly deliver: () => void
}

interface Queue extends DeliveryQueue {
  readonly messages: Fifo<Waiting>
  cost: number
}

/**
 * Holds messages that arrived in datagrams until they are delivered. Each sender has its own queue. All queues share
 * one memory limit. A queue may grow only while it is smaller than the remaining free memory, so no sender can fill the
 * memory alone (Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
 */
export class DatagramQueues {
  readonly #context: TransportContext
  readonly #queues = new Map<Sender, Queue>()
  #cost = 0

  constructor(context: TransportContext) {
    this.#context = context
  }

  /**
   * Queues a message. Senders take turns, and `deliver` is called when the message's turn comes. Under overload, the
   * message is dropped.
   */
  add(from: PeerId, tag: number, size: number, deliver: () => void): void {
    const { control, host, loop } = this.#context
    const sender = control.senderAt(from)
    const queue: Queue = this.#queues.get(sender) ?? {
      messages: new Fifo(),
      cost: 0,
      trafficClass: CLASSES.messages,
      deliverNext: () => this.#deliverNext(from, sender, queue),
    }
    if (queue.cost >= MAX_WAITING_BYTES - this.#cost) return control.shed(sender, tag)
    queue.cost += costOf(size)
    this.#cost += costOf(size)
    queue.messages.push({ tag, size, at: host.now(), deliver })
    if (queue.messages.length > 1) return
    this.#queues.set(sender, queue)
    loop.add(queue, from)
  }

  #deliverNext(from: PeerId, sender: Sender, queue: Queue): number {
    const { control, host, loop } = this.#context
    const { tag, size, at, deliver } = queue.messages.shift() as Waiting
    queue.cost -= costOf(size)
    this.#cost -= costOf(size)
    if (queue.messages.length > 0) loop.add(queue, from)
    else this.#queues.delete(sender)
    const isStale = host.now() - at > MAX_WAIT_MS
    if (isStale) control.shed(sender, tag)
    else deliver()
    return isStale ? 0 : size
  }
}

/**
 * Returns the cost of a message in bytes, for the memory limit. Even a tiny message has a minimum cost, so the limit
 * also caps the number of messages.
 */
function costOf(size: number): number {
  return Math.max(size, MAX_WAITING_BYTES / MAX_WAITING)
}
