import { BoundedStream, type BoundedStreamOptions } from 'hearsay-common/io'

/** The properties that every item of `node.events()` has. */
export interface TimedEvent {
  readonly type: string
  /** When the event occurred, in milliseconds since the Unix epoch. */
  readonly at: number
}

/** Options for `node.events()`. */
export interface EventStreamOptions<E extends TimedEvent = TimedEvent> extends BoundedStreamOptions {
  /** The event types to include. `gap` events are always included. Default: all types. */
  readonly types?: readonly E['type'][]
}

/**
 * An async iterator of node events. Its buffer is bounded. After an overflow it yields a `gap` event with the number of
 * dropped events.
 *
 * @example
 * for await (const event of node.events({ limit: 100 })) {
 *   if (event.type === 'gap') console.warn(`dropped ${event.missed} events`)
 * }
 */
export class EventStream<E extends TimedEvent> extends BoundedStream<E> {
  readonly #types: ReadonlySet<string> | undefined
  #missed = 0
  #missedAt = 0

  constructor(options: EventStreamOptions, onEnd: () => void) {
    super(options, onEnd)
    this.#types = options.types === undefined ? undefined : new Set(options.types)
  }

  override push(event: E): void {
    if (this.#types?.has(event.type) !== false) super.push(event)
  }

  override next(): Promise<IteratorResult<E>> {
    if (this.#missed === 0) return super.next()
    const gap = { type: 'gap', at: this.#missedAt, missed: this.#missed } as TimedEvent as E
    this.#missed = 0
    return Promise.resolve({ done: false, value: gap })
  }

  override return(): Promise<IteratorResult<E>> {
    this.#missed = 0
    return super.return()
  }

  protected override onDropped(_oldest: E, newest: E): void {
    this.#missed++
    this.#missedAt = newest.at
  }
}
