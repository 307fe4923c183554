import type { FastifyReply } from 'fastify'
import type { HearsayNode, NodeEvent } from 'hearsay'
import { LineStream } from './line-stream.ts'
import { toEventLine } from './responses.ts'

/** Streams a node's events. A client that reads too slowly receives a `gap` event. */
export async function sendEvents(
  node: HearsayNode,
  reply: FastifyReply,
  types: readonly NodeEvent['type'][] | undefined,
): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const events = node.events({ signal: lines.closed, ...(types === undefined ? {} : { types }) })
  for await (const event of events) await lines.write(toEventLine(event))
  lines.end()
  return reply
}
