import { BoundedMap, IntervalSet } from 'hearsay-common'
import type { MessageId } from './protocol/messages.ts'

const MAX_PUBLISHERS = 4096
/** A publisher whose numbers have more holes than this is forgotten, and recorded again from its next message. */
const MAX_RUNS = 256
/** An id ends with a counter of this many bytes. The rest identifies the publisher's instance. */
const COUNTER_BYTES = 4

/**
 * The ids of received messages as runs of sequence numbers, which outlast the duplicate cache. Unlike a high-water mark,
 * they do not let a forged number suppress any message but the one with that number.
 */
export class ReceivedNumbers {
  readonly #byPublisher = new BoundedMap<string, IntervalSet>(MAX_PUBLISHERS)

  /** Returns whether the id is new. */
  add(id: MessageId): boolean {
    const publisher = id.slice(0, -COUNTER_BYTES)
    let numbers = this.#byPublisher.get(publisher)
    if (numbers === undefined || numbers.count > MAX_RUNS)
      this.#byPublisher.set(publisher, (numbers = new IntervalSet()))
    return numbers.add(
      id
        .slice(-COUNTER_BYTES)
        .split('')
        .reduce((sum, byte) => 256 * sum + byte.charCodeAt(0), 0),
    )
  }
}
