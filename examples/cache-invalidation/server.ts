// An HTTP server that caches the rows of a slow "database": one file per row, in a folder that all servers share.
import { readFile, rename, writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join as joinPath } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, handleShutdown } from 'hearsay'
import { cache } from 'hearsay/plugins'
import { LRUCache } from 'lru-cache'

const [folder = '.', ...join] = process.argv.slice(2)
const node = await createNode({ name: `server-${process.pid}`, bind: '127.0.0.1:0', join, plugins: [cache()] })
const open = (name: string) => node.cache<string>(name, { store: new LRUCache({ max: 1000 }), maxStaleMs: 5000 })
const tables = new Map(['products', 'users'].map((name) => [name, open(name)]))

async function query(file: string): Promise<string> {
  const row = await readFile(file, 'utf8')
  await sleep(300)
  return row
}

async function respond(request: IncomingMessage): Promise<string> {
  if (request.url === '/status') return JSON.stringify(node.stats().cache)
  const [, name = '', id = ''] = /^\/(\w+)\/(\w*)$/.exec(request.url ?? '') ?? []
  const table = tables.get(name)
  if (table === undefined) throw new Error('no such table')
  const file = joinPath(folder, `${name}-${id}`)
  if (request.method === 'PUT') {
    await writeFile(`${file}.${process.pid}`, await text(request))
    await rename(`${file}.${process.pid}`, file)
    await table.invalidate(id) // after the write
  } else if (request.method === 'DELETE') await table.clear()
  else return table.wrap(id, () => query(file))
  return 'ok'
}

const server = createServer((request, response) => {
  respond(request).then(
    (body) => response.end(body),
    (error: unknown) => response.writeHead(500).end(String(error)),
  )
})
handleShutdown(node, { server })
await node.ready()
server.listen(0, '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port} ${node.address}`)
})
