import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode } from 'hearsay'
import { keyBody, keyChangeQuery, keysQuery, rotateBody } from './bodies.ts'
import type { KeysResponse, RotationLine } from './key-responses.ts'
import { LineStream } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { validate } from './validate.ts'

/** Returns a gateway's WAN node. @throws {RequestError} If the agent is not a gateway. */
export function requireWan(wanNode: HearsayNode | undefined): HearsayNode {
  if (wanNode !== undefined) return wanNode
  throw new RequestError(
    409,
    'ERR_UNSUPPORTED',
    'this agent is not a gateway: send the request to one that has wanBind',
  )
}

/** Adds the routes for listing and changing the encryption keys of the cluster, or of a gateway's WAN pool. */
export function addKeyRoutes(http: FastifyInstance, lan: HearsayNode, wanNode: HearsayNode | undefined): void {
  const keysOf = ({ wan }: { readonly wan: 'true' | 'false' }): HearsayNode['keys'] =>
    (wan === 'true' ? requireWan(wanNode) : lan).keys
  http.get('/v1/hearsay/keys', (request): Promise<KeysResponse> => {
    const { reveal, wan } = validate(keysQuery, request.query)
    return keysOf({ wan })
      .list({ reveal: reveal === 'true' })
      .then((report) => ({ schema: SCHEMA, ...report }))
  })
  for (const action of ['install', 'use', 'remove'] as const) {
    http.post(`/v1/hearsay/keys/${action}`, (request): Promise<KeysResponse> => {
      const { key, authorization } = validate(keyBody, request.body)
      const keys = keysOf(validate(keyChangeQuery, request.query))
      return keys[action](key, { authorization }).then((report) => ({ schema: SCHEMA, ...report }))
    })
  }
  http.post('/v1/hearsay/keys/rotate', (request, reply) => {
    const keys = keysOf(validate(keyChangeQuery, request.query))
    return sendSteps(keys.rotate(validate(rotateBody, request.body)), reply)
  })
}

/**
 * Streams the steps of a key rotation. If the rotation fails before its first step, the response has an HTTP error
 * status. The rotation continues if the client disconnects.
 */
async function sendSteps(steps: AsyncGenerator<RotationLine, void>, reply: FastifyReply): Promise<FastifyReply> {
  const first = await steps.next()
  const lines = new LineStream(reply)
  for (let step = first; step.done !== true; step = await steps.next()) await lines.write(step.value)
  lines.end()
  return reply
}
