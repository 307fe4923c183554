import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { checked, rttQuery } from './bodies.ts'
import { RequestError } from './request-error.ts'
import { type CoordinatesAnswer, type RttAnswer, SCHEMA } from './shapes.ts'

/** Round trips that nobody has to measure. */
export function addCoordinateRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/rtt', (request): RttAnswer => {
    const { a, b = node.name } = checked(rttQuery, request.query)
    const rttMs = node.rtt(a, b)
    if (rttMs !== undefined) return { schema: SCHEMA, a, b, rttMs }
    const unknown = [a, b].filter((name) => node.coordinate(name) === undefined).join(' and ')
    const why = 'this agent knows that of members that it has probed, if they have one'
    throw new RequestError(404, 'ERR_NO_COORDINATE', `no coordinate of ${unknown} is known: ${why}`)
  })
  http.get('/v1/hearsay/coordinates', (): CoordinatesAnswer => {
    const known = node.members().flatMap(({ name }) => {
      const coordinate = node.coordinate(name)
      return coordinate === undefined ? [] : [{ name, ...coordinate }]
    })
    return { schema: SCHEMA, coordinates: known }
  })
}
