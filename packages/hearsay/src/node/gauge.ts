import type { Aggregate, Source } from '../protocols/state/index.ts'
import { BoundedStream } from './bounded-stream.ts'

/** How to take part in an aggregate. */
export interface GaugeOptions {
  /** Closes it. */
  readonly signal?: AbortSignal
}

/** What a gauge needs of its node. */
export interface GaugeHost {
  /** @throws HearsayError */
  set(gauge: Gauge, source: Source): void
  latest(name: string): Aggregate | undefined
  closeGauge(gauge: Gauge): void
}

/**
 * A quantity of which each node may have a value, such as its load, and what the values of all are together. Every half
 * minute the nodes work that out anew.
 */
export class Gauge implements AsyncIterable<Aggregate>, Disposable {
  readonly name: string
  readonly #host: GaugeHost
  readonly #signal: AbortSignal | undefined
  readonly #readers = new Set<BoundedStream<Aggregate>>()
  readonly #close = (): void => this.close()
  #isClosed = false

  /** @internal use `node.aggregate` */
  constructor(host: GaugeHost, name: string, { signal }: GaugeOptions) {
    this.#host = host
    this.name = name
    this.#signal = signal
    signal?.addEventListener('abort', this.#close, { once: true })
  }

  /** Whether this node takes no part through it any more. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * What this node has, from the next half minute on, or at once if it had nothing and there is time yet. A node has one
   * value of a quantity, through whichever gauge it was set last.
   * @param value or who is asked for it every half minute: without a finite number this node has none then
   * @throws HearsayError ERR_BAD_OPTION for what is no finite number, ERR_CLOSED
   */
  set(value: number | (() => number | undefined)): void {
    this.#host.set(this, value)
  }

  /** What all had together in the last half minute; undefined until this node has seen one end, or if nobody had any. */
  get latest(): Aggregate | undefined {
    return this.#host.latest(this.name)
  }

  /** Each result from now on; who is slow gets the newest. Ends with the gauge. */
  [Symbol.asyncIterator](): AsyncIterableIterator<Aggregate> {
    const reader = new BoundedStream<Aggregate>({ limit: 1 }, (ended) => this.#readers.delete(ended))
    if (this.#isClosed) reader.end()
    else this.#readers.add(reader)
    return reader
  }

  /** Takes no part through it any more. With the last gauge of its name this node's value goes. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#signal?.removeEventListener('abort', this.#close)
    for (const reader of [...this.#readers]) reader.end()
    this.#host.closeGauge(this)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal there is a new result */
  tell(result: Aggregate): void {
    for (const reader of this.#readers) reader.push(result)
  }
}
