import type { FastifyInstance } from 'fastify'
import { type DurationStats, Durations } from '../../../hearsay/src/node/durations.ts'

/** Requests of one kind, and how long they took. */
export interface RequestTimes {
  readonly route: string
  readonly method: string
  readonly code: string
  readonly times: DurationStats
}

/** How long answers over HTTP took, by route, method and status. A stream counts when it has ended. */
export class RequestTimer {
  readonly #kinds = new Map<string, Omit<RequestTimes, 'times'> & { readonly times: Durations }>()

  get all(): readonly RequestTimes[] {
    return [...this.#kinds.values()].map(({ times, ...kind }) => ({ ...kind, times: times.stats }))
  }

  /** Times every request of a server. */
  watch(http: FastifyInstance): void {
    http.addHook('onResponse', (request, reply, done) => {
      this.#add(request.routeOptions.url ?? 'none', request.method, String(reply.statusCode), reply.elapsedTime)
      done()
    })
  }

  #add(route: string, method: string, code: string, ms: number): void {
    const key = `${method} ${route} ${code}`
    const kind = this.#kinds.get(key) ?? { route, method, code, times: new Durations() }
    this.#kinds.set(key, kind)
    kind.times.add(ms)
  }
}
