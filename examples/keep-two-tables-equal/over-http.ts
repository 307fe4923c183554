import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { Side } from './side.ts'
import type { Change, Row } from './table.ts'

const HASH_BYTES = 32
/** Of one request. */
const MAX_BYTES = 64 * 1024 * 1024
/** While a side hashes a large table, its connections rest for some seconds. */
const REST_MS = 60_000

/** Lets others ask a side. Whoever reaches the port may read and write the table: put it behind what guards your services. */
export function serveSide(side: Side): Server {
  return createServer({ keepAliveTimeout: REST_MS }, (request, response) => {
    act(side, request).then(
      (answer) => response.end(answer),
      (error: Error) => response.writeHead(400).end(error.message),
    )
  })
}

async function act(side: Side, request: IncomingMessage): Promise<Uint8Array> {
  const body = await readBody(request)
  switch (request.url) {
    case '/refresh':
      await side.refresh()
      return new Uint8Array(0)
    case '/answer':
      return side.answer(body)
    case '/rows':
      return written(await side.rows(cut(body)))
    case '/write':
      return written(await side.write(JSON.parse(body.toString()) as Change[]))
    default:
      throw new Error(`there is no ${request.url}`)
  }
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.length
    if (bytes > MAX_BYTES) throw new Error(`a request has more than ${MAX_BYTES} bytes`)
    parts.push(part)
  }
  return Buffer.concat(parts)
}

/** A side that is asked over HTTP. It counts what that costs. */
export class RemoteSide implements Side {
  readonly #url: string
  #requests = 0
  #bytes = 0

  /** @param url such as "http://127.0.0.1:8080" */
  constructor(url: string) {
    this.#url = url
  }

  get requests(): number {
    return this.#requests
  }

  /** Of all bodies, in both directions. */
  get bytes(): number {
    return this.#bytes
  }

  async refresh(): Promise<void> {
    await this.#post('refresh', new Uint8Array(0))
  }

  answer(message: Uint8Array): Promise<Uint8Array> {
    return this.#post('answer', message)
  }

  async rows(hashes: readonly Uint8Array[]): Promise<Row[]> {
    return JSON.parse((await this.#post('rows', Buffer.concat(hashes))).toString()) as Row[]
  }

  async write(changes: readonly Change[]): Promise<number> {
    return JSON.parse((await this.#post('write', written(changes))).toString()) as number
  }

  async #post(what: string, body: Uint8Array): Promise<Buffer> {
    const response = await fetch(`${this.#url}/${what}`, { method: 'POST', body: new Uint8Array(body) })
    const answer = Buffer.from(await response.arrayBuffer())
    this.#requests++
    this.#bytes += body.length + answer.length
    if (!response.ok) throw new Error(`${this.#url}/${what} refuses: ${answer.toString()}`)
    return answer
  }
}

function written(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}

function cut(hashes: Buffer): Buffer[] {
  return Array.from({ length: hashes.length / HASH_BYTES }, (_, i) =>
    hashes.subarray(i * HASH_BYTES, (i + 1) * HASH_BYTES),
  )
}
