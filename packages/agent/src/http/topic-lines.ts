import type { FastifyReply } from 'fastify'
import type { Topic, TopicGap } from 'hearsay'
import { LineStream } from './line-stream.ts'
import { toGapLine, toMessageLine, type TopicLine } from './responses.ts'

/** Streams a topic's messages and gaps, and closes the topic when the client disconnects. */
export async function sendTopic(topic: Topic, reply: FastifyReply): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const gaps = new PendingGaps()
  topic.on('gap', (gap) => {
    gaps.add(gap)
    if (!lines.isFull) void gaps.flush(lines)
  })
  for await (const message of topic.messages({ signal: lines.closed })) {
    await gaps.flush(lines)
    await lines.write(toMessageLine(message))
  }
  void topic.close()
  lines.end()
  return reply
}

/** Gaps not yet sent to the client. While the client is slow, gaps with the same reason and publisher are merged. */
class PendingGaps {
  readonly #gaps = new Map<string, TopicGap>()

  add(gap: TopicGap): void {
    const key = `${gap.reason} ${gap.from}`
    const { missed } = this.#gaps.get(key) ?? { missed: 0 }
    this.#gaps.set(key, { ...gap, missed: missed === undefined ? undefined : gap.missed && gap.missed + missed })
  }

  async flush(lines: LineStream): Promise<void> {
    if (this.#gaps.size === 0) return
    const gaps = [...this.#gaps.values()]
    this.#gaps.clear()
    for (const gap of gaps) {
      const line: TopicLine = { type: 'gap', at: Date.now(), gap: toGapLine(gap) }
      await lines.write(line)
    }
  }
}
