import { checkOptions } from 'hearsay-common'
import { BoundedStream, type BoundedStreamOptions, STREAM_OPTION_RULES } from 'hearsay-common/io'
import type { Context } from './context.ts'

/**
 * The set of open async iterators that read from one source.
 *
 * @example
 * const iterators = new Iterators<string>(context)
 * const items = iterators.open()
 * iterators.push('a')
 * await items.next() // { value: 'a', done: false }
 */
export class Iterators<T> {
  readonly #context: Context | undefined
  readonly #streams = new Set<BoundedStream<T>>()
  #isEnded = false

  /** @param context - If `context` is given, items that overflow a buffer are counted in `stats().dropped`. */
  constructor(context?: Context) {
    this.#context = context
  }

  open(options: BoundedStreamOptions = {}): AsyncIterableIterator<T> {
    checkOptions(options, STREAM_OPTION_RULES)
    const stream = new BoundedStream<T>(options, (ended) => this.#streams.delete(ended))
    if (this.#isEnded) stream.end()
    else if (!stream.isEnded) this.#streams.add(stream)
    return stream
  }

  push(item: T): void {
    for (const stream of this.#streams) {
      const { length } = stream
      stream.push(item)
      if (length > 0 && stream.length === length) this.#context?.countDrop('ERR_SLOW_CONSUMER')
    }
  }

  end(): void {
    this.#isEnded = true
    for (const stream of this.#streams) stream.end()
  }
}
