import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'
import type { RunningQuery } from '../../../hearsay/src/node/queries/running-query.ts'
import { checked, payloadOf, queryBody, respondBody } from './bodies.ts'
import { LineStream } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { type QueryAnswerLine, type RespondAnswer, SCHEMA, toAnswerLine } from './shapes.ts'

/** Queries that may wait for an answer over HTTP; beyond, the oldest can no more be answered. */
const MAX_OPEN = 1024

/** Asking the cluster, and answering what others ask. */
export function addQueryRoutes(http: FastifyInstance, node: HearsayNode): void {
  const open = new Map<string, ReceivedQuery>()
  node.on('query', (query) => {
    for (const [id, { remainingMs }] of open) if (remainingMs === 0 || open.size >= MAX_OPEN) open.delete(id)
    open.set(query.id, query)
  })

  http.post('/v1/hearsay/query', (request, reply) => {
    const { name, payload, payloadBase64, ...options } = checked(queryBody, request.body)
    return sendAnswers(node.query(name, payloadOf({ payload, payloadBase64 }), options), reply)
  })
  http.post('/v1/hearsay/respond', (request): RespondAnswer => {
    const { id, ...payload } = checked(respondBody, request.body)
    const query = open.get(id)
    if (query === undefined) throw new RequestError(404, 'ERR_NO_SUCH_QUERY', `no query ${id} waits for an answer here`)
    query.respond(payloadOf(payload))
    return { schema: SCHEMA, responded: true }
  })
}

/** Sends answers as they come, then who has answered. */
async function sendAnswers(query: RunningQuery, reply: FastifyReply): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  lines.gone.addEventListener('abort', () => query.end(), { once: true })
  for await (const answer of query) await lines.write(toAnswerLine(answer))
  const summary: QueryAnswerLine = { type: 'summary', ...(await query.summary) }
  await lines.write(summary)
  lines.end()
  return reply
}
