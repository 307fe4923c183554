import type { IncomingHttpHeaders } from 'node:http'
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { AgentAccess } from '../access/agent-access.ts'
import type { Role } from '../consul/acl.ts'
import { randomToken } from '../access/tokens.ts'
import { identityQuery } from './bodies.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA, type Versioned } from './responses.ts'
import { validate } from './validate.ts'

/** `GET identity`: the agent's answer to a challenge. A client checks this answer before sending a token. */
export interface IdentityResponse extends Versioned {
  /** The name of the file that holds the generated token, or null if the file could not be written. */
  readonly tokenFile: string | null
  /** One HMAC for each token that the agent accepts. */
  readonly proofs: readonly string[]
}

/** `POST session` and `POST read-only-token`. */
export interface SessionResponse extends Versioned {
  /**
   * The new session token. It grants the same HTTP access as the token that created the session. It is valid until the
   * agent stops or the session is deleted.
   */
  readonly token: string
}

/** The only routes that need no token. */
const OPEN_ROUTES: ReadonlySet<string | undefined> = new Set([
  '/metrics',
  '/v1/hearsay/health/live',
  '/v1/hearsay/health/ready',
  '/v1/hearsay/identity',
])

/** The routes that a read-only token may request. They reveal no credential or setting, and change no state. */
const READER_ROUTES: ReadonlySet<string> = new Set([
  'POST /v1/hearsay/session',
  'DELETE /v1/hearsay/session',
  ...[
    [
      'feed',
      'members',
      'probes',
      'why',
      'matrix',
      'topology',
      'trace',
      'doctor/latest',
      'stats',
      'quarantine',
      'evidence',
    ],
    ['services', 'service', 'dns', 'topics', 'rings', 'ring', 'ring/owners', 'maps', 'map/keys'],
    ['stores', 'cluster-stores', 'store/keys', 'store/value', 'kv', 'kv/keys', 'kv/sessions'],
  ].flatMap((names) => names.map((name) => `GET /v1/hearsay/${name}`)),
])

/** Requires `Authorization: Bearer TOKEN` on all routes except `OPEN_ROUTES`. Also adds the token routes. */
export function requireToken(http: FastifyInstance, access: AgentAccess): void {
  const roleOf = (headers: IncomingHttpHeaders): Role | undefined =>
    access.roleOf(bearerToken(headers)) ?? (access.isHttpOpen ? 'owner' : undefined)
  http.addHook('onRequest', ({ method, routeOptions, headers }, reply, done) => {
    const token = bearerToken(headers)
    const role = roleOf(headers)
    const route = `${method} ${routeOptions.url}`
    void reply.headers({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' })
    if (OPEN_ROUTES.has(routeOptions.url) || role === 'owner') return done()
    if (role === 'reader') {
      void reply.header('hearsay-read-only', 'true') // makes the dashboard disable its controls
      const message = `a read-only token does not allow ${route}: use the output of "hearsay token"`
      return done(READER_ROUTES.has(route) ? undefined : new RequestError(403, 'ERR_FORBIDDEN', message))
    }
    void reply.header('www-authenticate', 'Bearer realm="hearsay"')
    const problem = token === '' ? 'this request needs a token' : 'the token is not valid for this agent'
    const advice = 'send "Authorization: Bearer TOKEN" with the output of "hearsay token"'
    done(new RequestError(401, 'ERR_UNAUTHORIZED', `${problem}: ${advice}`))
  })
  http.get('/v1/hearsay/identity', ({ query, socket }): IdentityResponse => {
    const { challenge } = validate(identityQuery, query)
    return { schema: SCHEMA, tokenFile: access.file?.name ?? null, proofs: access.proofs(challenge, socket) }
  })
  http.post(
    '/v1/hearsay/session',
    ({ headers }): SessionResponse => ({ schema: SCHEMA, token: access.sessions[roleOf(headers) ?? 'reader'] }),
  )
  http.delete('/v1/hearsay/session', ({ headers }): Versioned => {
    access.sessions[roleOf(headers) ?? 'reader'] = randomToken()
    return { schema: SCHEMA }
  })
  http.post('/v1/hearsay/read-only-token', (): SessionResponse => {
    if (!access.isHttpOpen) return { schema: SCHEMA, token: access.readOnlyToken }
    throw new RequestError(409, 'ERR_UNSUPPORTED', 'this agent allows everything without a token: unset "insecureHttp"')
  })
}

/** Returns whether a reply is for a read-only token. */
export function isReadOnly(reply: FastifyReply): boolean {
  return reply.hasHeader('hearsay-read-only')
}

/** Returns the token in the `Authorization` header, or `''`. */
export function bearerToken({ authorization = '' }: IncomingHttpHeaders): string {
  return /^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? ''
}
