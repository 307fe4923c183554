import { once } from 'node:events'
import type { FastifyReply } from 'fastify'

/** An answer that goes on: one JSON object a line, until the reader or the agent goes. */
export class LineStream {
  /** Aborted when the reader is gone. */
  readonly gone: AbortSignal
  readonly #raw: FastifyReply['raw']

  constructor(reply: FastifyReply) {
    const { raw } = reply.hijack()
    const gone = new AbortController()
    this.#raw = raw
    this.gone = gone.signal
    raw.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' })
    raw.flushHeaders()
    raw.once('close', () => gone.abort())
  }

  /** Whether the reader has not yet taken what it was sent. */
  get isFull(): boolean {
    return this.#raw.writableNeedDrain
  }

  /** Resolves when the reader takes more, or is gone. */
  async write(line: object): Promise<void> {
    if (this.#raw.write(`${JSON.stringify(line)}\n`)) return
    await once(this.#raw, 'drain', { signal: this.gone }).catch(() => {})
  }

  end(): void {
    this.#raw.end()
  }
}
