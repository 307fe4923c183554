import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from 'hearsay'
import { rttQuery } from './bodies.ts'
import { RequestError } from './request-error.ts'
import { type CoordinatesResponse, type RttResponse, SCHEMA } from './responses.ts'
import { validate } from './validate.ts'

/** Adds the routes for network coordinates and round-trip estimates. */
export function addCoordinateRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/rtt', (request): RttResponse => {
    const { a, b = node.name } = validate(rttQuery, request.query)
    const rttMs = node.rtt(a, b)
    if (rttMs !== undefined) return { schema: SCHEMA, a, b, rttMs }
    const unknown = [a, b].filter((name) => node.coordinate(name) === undefined).join(' and ')
    const reason = 'the agent knows only the coordinates of members that it has probed and that report one'
    throw new RequestError(404, 'ERR_NO_COORDINATE', `no coordinate is known for ${unknown}: ${reason}`)
  })
  http.get('/v1/hearsay/coordinates', (): CoordinatesResponse => {
    const known = node.members().flatMap(({ name }) => {
      const coordinate = node.coordinate(name)
      return coordinate === undefined ? [] : [{ name, ...coordinate }]
    })
    return { schema: SCHEMA, coordinates: known }
  })
}
