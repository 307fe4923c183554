import { once } from 'node:events'
import { createServer } from 'node:http'
import { parseArgs } from 'node:util'
import { createNode, handleShutdown } from 'hearsay'
import { forwardToOwner } from 'hearsay/http'
import { ring } from 'hearsay/plugins'

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'counter-1' },
    http: { type: 'string', default: '8080' },
    bind: { type: 'string', default: '127.0.0.1:7946' },
    join: { type: 'string', multiple: true, default: [] },
  },
})
const { name, http, bind, join } = values
const key = process.env['HEARSAY_KEY'] // also encrypts the forwarded requests

const node = await createNode({ name, bind, join, key, tags: { http }, plugins: [ring()] })
const counts = new Map<string, number>()
const counters = node.ring('counters', { state: counts })
const forward = forwardToOwner(counters, { key: (request) => request.url, onError: (error) => console.error(error) })

const server = createServer((request, response) =>
  forward(request, response, () => {
    const url = request.url as string
    if (request.method === 'POST') counts.set(url, (counts.get(url) ?? 0) + 1)
    response.end(`${JSON.stringify({ count: counts.get(url) ?? 0, owner: name })}\n`)
  }),
)
handleShutdown(node, { server })
await once(server.listen(Number(http), node.member(name)?.host), 'listening')
await counters.ready()
console.log(`${name} is ready`)
