import type { FastifyInstance, FastifyReply } from 'fastify'
import * as v from 'valibot'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { checked } from './bodies.ts'
import type { KeysAnswer, RotationLine } from './key-shapes.ts'
import { LineStream } from './line-stream.ts'
import { SCHEMA } from './shapes.ts'

/** 32 bytes take 44 characters as base64. */
const MAX_CHARACTERS = 64

const listQuery = v.strictObject({ reveal: v.optional(v.picklist(['true', 'false']), 'false') })
const keyBody = v.strictObject({ key: v.pipe(v.string(), v.maxLength(MAX_CHARACTERS)) })
const rotateBody = v.strictObject({})

/** Listing and changing the keys by which the cluster is encrypted. */
export function addKeyRoutes(http: FastifyInstance, { keys }: HearsayNode): void {
  http.get('/v1/hearsay/keys', (request): Promise<KeysAnswer> => {
    const { reveal } = checked(listQuery, request.query)
    return keys.list({ reveal: reveal === 'true' }).then((report) => ({ schema: SCHEMA, ...report }))
  })
  for (const deed of ['install', 'use', 'remove'] as const) {
    http.post(`/v1/hearsay/keys/${deed}`, (request): Promise<KeysAnswer> => {
      const { key } = checked(keyBody, request.body)
      return keys[deed](key).then((report) => ({ schema: SCHEMA, ...report }))
    })
  }
  http.post('/v1/hearsay/keys/rotate', (request, reply) => {
    checked(rotateBody, request.body)
    return sendSteps(keys.rotate(), reply)
  })
}

/** What is refused is refused before the first step. A reader that goes does not stop what was begun. */
async function sendSteps(steps: AsyncGenerator<RotationLine, void>, reply: FastifyReply): Promise<FastifyReply> {
  const first = await steps.next()
  const lines = new LineStream(reply)
  for (let step = first; step.done !== true; step = await steps.next()) await lines.write(step.value)
  lines.end()
  return reply
}
