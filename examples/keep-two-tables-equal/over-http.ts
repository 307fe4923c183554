import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { Side } from './side.ts'
import type { Change, Row } from './table.ts'

const HASH_BYTES = 32
/** Maximum size of a request body. */
const MAX_BODY_BYTES = 64 * 1024 * 1024
/** Keep-alive timeout. Connections sit idle for several seconds while one side hashes a large table. */
const KEEP_ALIVE_MS = 60_000

/**
 * Serves a table over HTTP. There is no authentication: any client that reaches the port can read and write the table.
 */
export function serveSide(side: Side): Server {
  return createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
    handleRequest(side, request).then(
      (reply) => response.end(reply),
      (error: Error) => response.writeHead(400).end(error.message),
    )
  })
}

async function handleRequest(side: Side, request: IncomingMessage): Promise<Uint8Array> {
  const body = await readBody(request)
  switch (request.url) {
    case '/refresh':
      await side.refresh()
      return new Uint8Array(0)
    case '/answer':
      return side.respond(body)
    case '/rows':
      return toJsonBuffer(await side.rows(splitHashes(body)))
    case '/write':
      return toJsonBuffer(await side.write(JSON.parse(body.toString()) as Change[]))
    default:
      throw new Error(`unknown route ${request.url}`)
  }
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.length
    if (bytes > MAX_BODY_BYTES) throw new Error(`request body exceeds ${MAX_BODY_BYTES} bytes`)
    parts.push(part)
  }
  return Buffer.concat(parts)
}

/** An HTTP client for {@link serveSide} that counts requests and bytes. */
export class RemoteSide implements Side {
  readonly #url: string
  #requests = 0
  #bytes = 0

  /** @param url - The server's base URL, such as "http://127.0.0.1:8080". */
  constructor(url: string) {
    this.#url = url
  }

  get requests(): number {
    return this.#requests
  }

  /** Total size of all request and response bodies. */
  get bytes(): number {
    return this.#bytes
  }

  async refresh(): Promise<void> {
    await this.#post('refresh', new Uint8Array(0))
  }

  respond(message: Uint8Array): Promise<Uint8Array> {
    return this.#post('answer', message)
  }

  async rows(hashes: readonly Uint8Array[]): Promise<Row[]> {
    return JSON.parse((await this.#post('rows', Buffer.concat(hashes))).toString()) as Row[]
  }

  async write(changes: readonly Change[]): Promise<number> {
    return JSON.parse((await this.#post('write', toJsonBuffer(changes))).toString()) as number
  }

  async #post(route: string, body: Uint8Array): Promise<Buffer> {
    const response = await fetch(`${this.#url}/${route}`, { method: 'POST', body: new Uint8Array(body) })
    const reply = Buffer.from(await response.arrayBuffer())
    this.#requests++
    this.#bytes += body.length + reply.length
    if (!response.ok) throw new Error(`request to ${this.#url}/${route} failed: ${reply.toString()}`)
    return reply
  }
}

function toJsonBuffer(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}

function splitHashes(hashes: Buffer): Buffer[] {
  return Array.from({ length: hashes.length / HASH_BYTES }, (_, i) =>
    hashes.subarray(i * HASH_BYTES, (i + 1) * HASH_BYTES),
  )
}
