import { once } from 'node:events'
import type { FastifyReply } from 'fastify'

/** A streaming response in newline-delimited JSON. */
export class LineStream {
  /** Aborts when the connection closes. */
  readonly closed: AbortSignal
  readonly #raw: FastifyReply['raw']

  constructor(reply: FastifyReply) {
    const { raw } = reply.hijack()
    const closed = new AbortController()
    this.#raw = raw
    this.closed = closed.signal
    raw.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' })
    raw.flushHeaders()
    if (raw.destroyed) closed.abort()
    raw.once('close', () => closed.abort())
  }

  /** Whether the socket's write buffer is full. */
  get isFull(): boolean {
    return this.#raw.writableNeedDrain
  }

  /** Writes a line, and resolves when the socket can take more or has closed. */
  async write(line: object): Promise<void> {
    if (this.#raw.write(`${JSON.stringify(line)}\n`)) return
    await once(this.#raw, 'drain', { signal: this.closed }).catch(() => {})
  }

  end(): void {
    this.#raw.end()
  }
}

/**
 * Streams objects as JSON lines, until `source` ends or the connection closes. The next object is read only after the
 * previous line has been sent.
 */
export async function sendLines(source: Iterable<object>, reply: FastifyReply): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  for (const line of source) {
    if (lines.closed.aborted) break
    await lines.write(line)
  }
  lines.end()
  return reply
}
