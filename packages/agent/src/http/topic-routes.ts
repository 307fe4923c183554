import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { checked, payloadOf, publishBody, subscribeQuery, traceQuery } from './bodies.ts'
import { type PublishAnswer, SCHEMA, toTraceAnswer, type TraceAnswer } from './shapes.ts'
import { sendTopic } from './topic-lines.ts'

/** Publishing on topics, reading them, and how their messages spread. */
export function addTopicRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.post('/v1/hearsay/publish', (request, reply): Promise<PublishAnswer> => {
    const { topic: name, delivery, ...payload } = checked(publishBody, request.body)
    const gone = new AbortController()
    reply.raw.once('close', () => gone.abort()) // slow readers may be waited for: not for nobody's sake
    const topic = node.topic(name, { delivery })
    const published = topic.publish(payloadOf(payload), { signal: gone.signal }).finally(() => topic.close())
    return published.then((what) => ({ schema: SCHEMA, ...what }))
  })
  http.get('/v1/hearsay/subscribe', (request, reply) => {
    const { topic, ...options } = checked(subscribeQuery, request.query)
    return sendTopic(node.topic(topic, options), reply)
  })
  http.get('/v1/hearsay/trace', (request): Promise<TraceAnswer> => {
    const { id, timeoutMs } = checked(traceQuery, request.query)
    return node.trace(id, timeoutMs === undefined ? {} : { timeoutMs }).then(toTraceAnswer)
  })
}
