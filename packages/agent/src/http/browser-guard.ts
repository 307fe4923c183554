import type { FastifyInstance, FastifyRequest } from 'fastify'
import { parseIp } from 'hearsay/internal/base'
import { RequestError } from './request-error.ts'

/**
 * Rejects requests from web pages.
 *
 * A browser on the same machine can send requests from any page, and some routes need no token.
 * To prevent DNS rebinding, the `Host` header must be an IP address or localhost. To prevent cross-site requests, a
 * foreign `Origin` or a cross-site `Sec-Fetch-Site` (sent for images, for example) is rejected.
 */
export function rejectBrowserRequests(http: FastifyInstance): void {
  http.addHook('onRequest', (request, _reply, done) => {
    try {
      assertLocalHost(request)
      assertNoForeignOrigin(request)
      done()
    } catch (error) {
      done(error as Error)
    }
  })
}

function assertLocalHost({ headers }: FastifyRequest): void {
  const host = (headers.host ?? '').replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')
  if (host === 'localhost' || parseIp(host) !== undefined) return
  throw new RequestError(403, 'ERR_FOREIGN_HOST', `the Host header "${host}" must be an IP address or localhost`)
}

function assertNoForeignOrigin({ headers }: FastifyRequest): void {
  const { origin, host, 'sec-fetch-site': site = 'none' } = headers
  const isForeign = site === 'cross-site' || site === 'same-site' // same-site includes other ports
  if (!isForeign && (origin === undefined || origin === `http://${host}`)) return
  throw new RequestError(
    403,
    'ERR_FOREIGN_ORIGIN',
    `cross-origin requests from ${origin ?? 'another site'} are not allowed`,
  )
}
