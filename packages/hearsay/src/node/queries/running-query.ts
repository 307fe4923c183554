import { BoundedStream } from '../bounded-stream.ts'
import type { QueryAnswer, QueryOptions, QuerySummary } from './query-api.ts'

/**
 * A query under way: iterate over it for the answers as they come. It ends when every member that was asked has responded
 * or the time is over, and when you leave the loop.
 */
export class RunningQuery extends BoundedStream<QueryAnswer> {
  /** Who has answered and who has not, once it has ended. Never rejects. */
  readonly summary: Promise<QuerySummary>
  readonly #asked: Set<string>
  readonly #heard: Readonly<Record<QueryAnswer['type'], Set<string>>> = { ack: new Set(), response: new Set() }
  readonly #last: QueryAnswer['type']
  /** How many of them have given their last answer. */
  #done = 0
  #settle: (summary: QuerySummary) => void = () => {}

  /**
   * @internal
   * @param last the answer after which nothing more comes from a member
   */
  constructor(
    asked: readonly string[],
    last: QueryAnswer['type'],
    { signal }: Pick<QueryOptions, 'signal'>,
    onEnd: () => void,
  ) {
    super({ limit: Number.POSITIVE_INFINITY, ...(signal === undefined ? {} : { signal }) }, onEnd) // two each at most
    this.summary = new Promise((resolve) => {
      this.#settle = resolve
    })
    this.#asked = new Set(asked)
    this.#last = last
  }

  override end(): void {
    super.end()
    this.#settle(this.#summarise())
  }

  /** @internal */
  override push(answer: QueryAnswer): void {
    const { type, from } = answer
    this.#heard[type].add(from)
    if (type === this.#last && this.#asked.has(from)) this.#done++
    super.push(answer)
    this.endIfDone()
  }

  /** @internal ends it if nobody is left who could answer */
  endIfDone(): void {
    if (this.#done === this.#asked.size) this.end()
  }

  #summarise(): QuerySummary {
    const { ack, response } = this.#heard
    const asked = [...new Set([...this.#asked, ...ack, ...response])].toSorted()
    const responded = asked.filter((name) => response.has(name))
    const acked = asked.filter((name) => ack.has(name) && !response.has(name))
    return { asked, responded, acked, silent: asked.filter((name) => !ack.has(name) && !response.has(name)) }
  }
}
