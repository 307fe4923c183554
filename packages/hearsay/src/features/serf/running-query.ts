import { BoundedStream } from 'hearsay-common/io'
import type { QueryAnswer, QueryOptions, QuerySummary } from './query-api.ts'

/**
 * A query in progress. Iterate over it to receive acknowledgments and responses as they arrive. The query ends when
 * every recipient has responded, when it times out, or when you exit the loop.
 *
 * @example
 * const query = node.query('uptime')
 * for await (const { type, from } of query) console.log(type, from)
 * const { silent } = await query.summary
 */
export class RunningQuery extends BoundedStream<QueryAnswer> {
  /** Resolves when the query ends. The result shows which members replied and which did not. Never rejects. */
  readonly summary: Promise<QuerySummary>
  readonly #asked: Set<string>
  readonly #received: Readonly<Record<QueryAnswer['type'], Set<string>>> = { ack: new Set(), response: new Set() }
  readonly #finalType: QueryAnswer['type']
  /** The number of recipients that have sent their final reply. */
  #done = 0
  #resolveSummary: (summary: QuerySummary) => void = () => {}

  /**
   * @internal
   * @param finalType - The type of the last reply expected from each member.
   */
  constructor(
    asked: readonly string[],
    finalType: QueryAnswer['type'],
    { signal }: Pick<QueryOptions, 'signal'>,
    onEnd: () => void,
  ) {
    super({ limit: Number.POSITIVE_INFINITY, ...(signal === undefined ? {} : { signal }) }, onEnd) // bounded by two replies per member
    this.summary = new Promise((resolve) => {
      this.#resolveSummary = resolve
    })
    this.#asked = new Set(asked)
    this.#finalType = finalType
  }

  /**
   * Stops waiting for replies and resolves {@link summary}. Replies that have already arrived can still be read.
   *
   * @example
   * const query = node.query('uptime')
   * setTimeout(() => query.end(), 500)
   */
  override end(): void {
    super.end()
    this.#resolveSummary(this.#summarize())
  }

  /** @internal */
  override push(answer: QueryAnswer): void {
    const { type, from } = answer
    this.#received[type].add(from)
    if (type === this.#finalType && this.#asked.has(from)) this.#done++
    super.push(answer)
    this.endIfDone()
  }

  /** @internal Ends the query if every recipient has sent its final reply. */
  endIfDone(): void {
    if (this.#done === this.#asked.size) this.end()
  }

  #summarize(): QuerySummary {
    const { ack, response } = this.#received
    const asked = [...new Set([...this.#asked, ...ack, ...response])].toSorted()
    const responded = asked.filter((name) => response.has(name))
    const acked = asked.filter((name) => ack.has(name) && !response.has(name))
    return { asked, responded, acked, silent: asked.filter((name) => !ack.has(name) && !response.has(name)) }
  }
}
