import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from 'hearsay'
import type { ReputationReport } from 'hearsay/unstable/admin'
import { quarantineBody } from './bodies.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA, type Versioned } from './responses.ts'
import { validate } from './validate.ts'

/**
 * The response to `GET quarantine` and `POST quarantine`. It lists the members that this agent has quarantined, and the
 * reputation scores that this agent has assigned.
 */
export interface ReputationResponse extends Versioned, ReputationReport {}

/** Adds the routes behind `hearsay quarantine`. */
export function addQuarantineRoutes(http: FastifyInstance, node: HearsayNode): void {
  const { reputation } = node
  const list = (): ReputationResponse => ({ schema: SCHEMA, ...reputation.list() })
  http.get('/v1/hearsay/quarantine', list)
  http.post('/v1/hearsay/quarantine', (request) => {
    const { action, name, ...options } = validate(quarantineBody, request.body)
    if (action !== 'add' && Object.keys(options).length > 0)
      throw new RequestError(400, 'ERR_BAD_REQUEST', 'a duration or a reason applies only to the action "add"')
    if (node.member(name) === undefined && !reputation.isQuarantined(name) && !list().exempt.includes(name))
      throw new RequestError(404, 'ERR_NO_SUCH_MEMBER', `no member is named ${name}`)
    const { scores, exempt } = list()
    if (action === 'release' && !reputation.isQuarantined(name) && !scores.some((one) => one.name === name))
      throw new RequestError(
        404,
        'ERR_NO_SUCH_MEMBER',
        `this agent has not quarantined ${name}, but other members may have`,
      )
    if (action === 'unexempt' && !exempt.includes(name))
      throw new RequestError(404, 'ERR_NO_SUCH_MEMBER', `${name} is not exempt on this agent`)
    if (action === 'add') reputation.quarantine(name, options)
    else if (action === 'release') reputation.release(name)
    else reputation.exempt(name, action === 'exempt')
    return list()
  })
}
