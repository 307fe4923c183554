import type { FastifyReply } from 'fastify'
import type { NodeEvent } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { LineStream } from './line-stream.ts'
import { toEventLine } from './shapes.ts'

/** Sends a node's events as they happen. Slow readers get a `gap`. */
export async function sendEvents(
  node: HearsayNode,
  reply: FastifyReply,
  types: readonly NodeEvent['type'][] | undefined,
): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const events = node.events({ signal: lines.gone, ...(types === undefined ? {} : { types }) })
  for await (const event of events) await lines.write(toEventLine(event))
  lines.end()
  return reply
}
