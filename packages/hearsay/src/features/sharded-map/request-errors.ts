import { HearsayError } from 'hearsay-common'
import { emptyRing, NOT_JOINED } from '../ring/index.ts'
import type { Holder } from './holder.ts'
import type { Call, Request } from './request.ts'

/** Words the errors of a map's requests. Their codes tell the caller whether a write may have run. */
export class RequestErrors {
  readonly #holder: Holder

  constructor(holder: Holder) {
    this.#holder = holder
  }

  timeout({ request }: Call, timeoutMs: number): HearsayError {
    const { context, isCutOff, shards, problems } = this.#holder
    const { ownership } = context
    const [asked] = request?.attempts ?? []
    if (asked === undefined) {
      if (!ownership.hasJoined) return this.of('ERR_EMPTY_RING', NOT_JOINED)
      if (ownership.placement.candidates.length === 0 && ownership.isReady && !this.#holder.expectsOwner)
        return this.definite(request, emptyRing(context))
    }
    const obstacle =
      isCutOff || !context.hasQuorum()
        ? context.describeNoQuorum()
        : shards.hasUnavailable
          ? problems.unavailable().message
          : 'its owner is unavailable, or the key is moving'
    const problem =
      asked === undefined
        ? `was not served within ${timeoutMs} ms: ${request === undefined ? 'it has waited for earlier ones' : obstacle}`
        : `got no response from ${asked.member} within ${timeoutMs} ms`
    return this.of('ERR_TIMEOUT', `${problem}; it may or may not have run`)
  }

  /**
   * Chooses the error for a failed request. That is normally `error`, which tells the caller that nothing has changed.
   * If an earlier attempt may have run, it is `ERR_MEMBER_LOST` instead.
   */
  definite<E extends Error>(request: Request | undefined, error: E): E | HearsayError {
    return request?.isRetry === true
      ? this.of('ERR_MEMBER_LOST', `may have run, and cannot be retried: ${error.message}`, error)
      : error
  }

  of(code: HearsayError['code'], problem: string, cause?: unknown): HearsayError {
    return new HearsayError(code, `the request for a key in ${this.#holder.context.settings.subject} ${problem}`, {
      cause,
    })
  }
}
