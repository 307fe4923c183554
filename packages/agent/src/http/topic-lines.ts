import type { FastifyReply } from 'fastify'
import type { Topic } from '../../../hearsay/src/node/topic.ts'
import type { TopicGap } from '../../../hearsay/src/node/topic-api.ts'
import { LineStream } from './line-stream.ts'
import { toMessageLine, type TopicLine } from './shapes.ts'

/** Sends a topic's messages as they come, and what is missing among them, then closes the topic. */
export async function sendTopic(topic: Topic, reply: FastifyReply): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const gaps = new Gaps()
  topic.on('gap', (gap) => {
    gaps.add(gap)
    if (!lines.isFull) void gaps.tell(lines)
  })
  for await (const message of topic.messages({ signal: lines.gone })) {
    await gaps.tell(lines)
    await lines.write(toMessageLine(message))
  }
  topic.close()
  lines.end()
  return reply
}

/** What a reader has missed and was not told yet: a slow one is told of many at once. */
class Gaps {
  readonly #gaps = new Map<string, TopicGap>()

  add(gap: TopicGap): void {
    const key = `${gap.reason} ${gap.from}`
    this.#gaps.set(key, { ...gap, missed: gap.missed + (this.#gaps.get(key)?.missed ?? 0) })
  }

  async tell(lines: LineStream): Promise<void> {
    if (this.#gaps.size === 0) return
    const gaps = [...this.#gaps.values()]
    this.#gaps.clear()
    for (const { from = null, missed, reason } of gaps) {
      const line: TopicLine = { type: 'gap', at: Date.now(), gap: { from, missed, reason } }
      await lines.write(line)
    }
  }
}
