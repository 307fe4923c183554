import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { Agent, createServer, request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { createNode } from 'hearsay'
import { ring } from 'hearsay/plugins'
import { serveParent } from '../support/forked-process.ts'

/** The way that two processes talk. */
export type Contestant = 'node:https' | 'request' | 'ring request'

/** A command for one of the two processes. Each responds with a string. */
export type Command =
  | { readonly type: 'serve'; readonly contestant: Contestant }
  | { readonly type: 'connect'; readonly contestant: Contestant; readonly address: string }
  | { readonly type: 'call'; readonly requests: number; readonly concurrency: number; readonly bytes: number }

/** The files of the HTTPS server's certificate. */
const [cert, key, ca] = process.argv.slice(2).map((file) => readFileSync(file))
const KEY = new Uint8Array(32).fill(1)
let call: (payload: Uint8Array) => Promise<Uint8Array>

serveParent<Command, string>(async (command) => {
  if (command.type === 'serve') return serve(command.contestant)
  if (command.type === 'connect') call = await connect(command.contestant, command.address)
  if (command.type === 'call') await callRepeatedly(command)
  return ''
})

async function serve(contestant: Contestant): Promise<string> {
  if (contestant === 'node:https') {
    const echo: RequestListener = (incoming, response) => readBody(incoming, (body) => response.end(body))
    const server = createServer({ cert, key }, echo)
    server.keepAliveTimeout = 0
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return String((server.address() as AddressInfo).port)
  }
  const node = await createNode({ name: 'server', bind: '127.0.0.1:0', key: KEY, plugins: [ring()] })
  if (contestant === 'request') node.handle('echo', (payload) => payload)
  else await node.ring('echo', { codec: 'bytes', handle: (_key, payload) => payload }).ready()
  return node.address
}

async function connect(contestant: Contestant, address: string): Promise<typeof call> {
  if (contestant === 'node:https') {
    const agent = new Agent({ keepAlive: true })
    const options = { host: '127.0.0.1', port: Number(address), method: 'POST', agent, ca }
    return (payload) =>
      new Promise((resolve, reject) =>
        request(options, (response) => readBody(response, resolve))
          .on('error', reject)
          .end(payload),
      )
  }
  const node = await createNode({ name: 'client', bind: '127.0.0.1:0', join: address, key: KEY, plugins: [ring()] })
  await node.ready()
  if (contestant === 'request') return (payload) => node.request('server', 'echo', payload)
  const echo = node.ring('echo', { codec: 'bytes', weight: 0 })
  let keys = 0
  return (payload) => echo.request(`key ${keys++ % 1000}`, payload)
}

async function callRepeatedly({ requests, concurrency, bytes }: Extract<Command, { type: 'call' }>): Promise<void> {
  const payload = randomBytes(bytes)
  const caller = async (): Promise<void> => {
    for (let i = 0; i < requests / concurrency; i++)
      if (!payload.equals(await call(payload))) throw new Error('the response differs from the request')
  }
  await Promise.all(Array.from({ length: concurrency }, caller))
}

function readBody(stream: NodeJS.ReadableStream, onEnd: (body: Buffer) => void): void {
  const chunks: Buffer[] = []
  stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('end', () => onEnd(Buffer.concat(chunks)))
}
