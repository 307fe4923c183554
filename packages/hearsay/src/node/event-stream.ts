import type { NodeEvent } from './api.ts'
import { BoundedStream, type BoundedStreamOptions } from './bounded-stream.ts'

/** Options for `node.events()`. */
export interface EventStreamOptions extends BoundedStreamOptions {
  /** The event types to include. `gap` events are always included. Default: all types. */
  readonly types?: readonly NodeEvent['type'][]
}

/**
 * An async iterator of node events with a bounded buffer. After an overflow it yields a `gap` event with the number of
 * dropped events.
 *
 * @example
 * for await (const event of node.events({ limit: 100 })) {
 *   if (event.type === 'gap') console.warn(`dropped ${event.missed} events`)
 * }
 */
export class EventStream extends BoundedStream<NodeEvent> {
  readonly #types: ReadonlySet<string> | undefined
  #missed = 0
  #missedAt = 0

  constructor(options: EventStreamOptions, onEnd: (stream: EventStream) => void) {
    super(options, (ended) => onEnd(ended as EventStream))
    this.#types = options.types === undefined ? undefined : new Set(options.types)
  }

  override push(event: NodeEvent): void {
    if (this.#types?.has(event.type) !== false) super.push(event)
  }

  override next(): Promise<IteratorResult<NodeEvent>> {
    if (this.#missed === 0) return super.next()
    const gap: NodeEvent = { type: 'gap', at: this.#missedAt, missed: this.#missed }
    this.#missed = 0
    return Promise.resolve({ done: false, value: gap })
  }

  override return(): Promise<IteratorResult<NodeEvent>> {
    this.#missed = 0
    return super.return()
  }

  protected override onDropped(_oldest: NodeEvent, newest: NodeEvent): void {
    this.#missed++
    this.#missedAt = newest.at
  }
}
