import type { FastifyInstance } from 'fastify'
import { DurationHistogram, type DurationStats } from 'hearsay-common'

/** The request durations for one combination of route, method and status. */
export interface RequestTimes {
  readonly route: string
  readonly method: string
  readonly code: string
  readonly times: DurationStats
}

/** Records HTTP request durations by route, method and status. A streaming response is recorded when it ends. */
export class RequestTimer {
  readonly #kinds = new Map<string, Omit<RequestTimes, 'times'> & { readonly times: DurationHistogram }>()

  get all(): readonly RequestTimes[] {
    return [...this.#kinds.values()].map(({ times, ...kind }) => ({ ...kind, times: times.stats }))
  }

  /** Records every request of a server. */
  watch(http: FastifyInstance): void {
    http.addHook('onResponse', (request, reply, done) => {
      this.add(request.routeOptions.url ?? 'none', request.method, String(reply.statusCode), reply.elapsedTime)
      done()
    })
  }

  /** Records one request. */
  add(route: string, method: string, code: string, ms: number): void {
    const key = `${method} ${route} ${code}`
    const kind = this.#kinds.get(key) ?? { route, method, code, times: new DurationHistogram() }
    this.#kinds.set(key, kind)
    kind.times.add(ms)
  }
}
