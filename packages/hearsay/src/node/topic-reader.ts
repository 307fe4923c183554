import { BoundedStream, type BoundedStreamOptions } from './bounded-stream.ts'
import type { TopicMessage } from './topic-api.ts'

/** What a reader of a topic needs of it. */
export interface ReaderHost {
  /** Milliseconds, monotonic. */
  now(): number
  /** @returns what cancels it */
  later(delayMs: number, action: () => void): () => void
  /** A message gave way, for the reader was too slow. */
  onMissed(): void
  /** An author is to wait for this reader, until it is released. */
  hold(reader: TopicReader, author: string): void
  release(reader: TopicReader): void
}

/** One reader of a topic. What it is too slow for it loses, and is told so. */
export class TopicReader extends BoundedStream<TopicMessage> {
  protected readonly host: ReaderHost

  constructor(options: BoundedStreamOptions, host: ReaderHost, onEnd: (reader: TopicReader) => void) {
    super(options, (ended) => onEnd(ended as TopicReader))
    this.host = host
  }

  protected override onDropped(_oldest: TopicMessage): void {
    this.host.onMissed()
  }
}

/** What is on its way when authors are asked to wait is still taken, up to so many bytes. Our choice. */
const MAX_BYTES = 64 * 1024 * 1024
/** Bytes that a message takes beside its payload, about. */
const OVERHEAD = 256

/**
 * A reader for whom authors wait: from its limit on, until it has read half of that. If it takes nothing for as long as
 * others have patience, it loses what it is too slow for, until it has caught up.
 */
export class BlockingReader extends TopicReader {
  readonly #patienceMs: number
  #bytes = 0
  #takenAt = 0
  #isHolding = false
  #isGivenUp = false
  #cancel: () => void = () => {}

  constructor(
    options: BoundedStreamOptions,
    patienceMs: number,
    host: ReaderHost,
    onEnd: (reader: TopicReader) => void,
  ) {
    super(options, host, onEnd)
    this.#patienceMs = patienceMs
  }

  override end(): void {
    this.#release()
    super.end()
  }

  protected override hasRoom(): boolean {
    return this.#isGivenUp ? super.hasRoom() : this.#bytes < MAX_BYTES
  }

  protected override onQueued({ payload, from }: TopicMessage): void {
    this.#bytes += OVERHEAD + payload.length
    if (this.length < this.limit || this.#isGivenUp) return
    if (!this.#isHolding) this.#begin()
    this.host.hold(this, from)
  }

  protected override onTaken({ payload }: TopicMessage): void {
    this.#bytes -= OVERHEAD + payload.length
    this.#takenAt = this.host.now()
    if (this.length > this.limit / 2) return
    this.#isGivenUp = false
    this.#release()
  }

  protected override onDropped(oldest: TopicMessage): void {
    this.#bytes -= OVERHEAD + oldest.payload.length
    super.onDropped(oldest)
  }

  #begin(): void {
    this.#isHolding = true
    this.#takenAt = this.host.now()
    this.#watch(this.#patienceMs)
  }

  #watch(delayMs: number): void {
    this.#cancel = this.host.later(delayMs, () => {
      const left = this.#patienceMs - (this.host.now() - this.#takenAt)
      if (left > 0) return this.#watch(left)
      this.#isGivenUp = true
      this.#release()
    })
  }

  #release(): void {
    if (!this.#isHolding) return
    this.#isHolding = false
    this.#cancel()
    this.host.release(this)
  }
}
