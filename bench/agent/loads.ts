import { Agent, get } from 'node:http'
import { type Cluster, SERVICES } from './cluster.ts'
import { sendDnsQueries } from './dns-load.ts'

/** A kind of query. */
export interface Load {
  readonly name: string
  /** Sends `count` queries, and rejects if an answer is wrong. */
  run(cluster: Cluster, count: number): Promise<void>
}

const CONCURRENCY = 16

/** The queries that are compared. `?stale` is Consul's cheapest mode that follows changes without an agent cache. */
export const LOADS: readonly Load[] = [
  httpLoad('health/service', (i) => `/v1/health/service/service-${i % SERVICES}?passing&stale`, 3000),
  httpLoad('catalog/services', () => '/v1/catalog/services?stale', 800),
  dnsLoad('A'),
  dnsLoad('SRV'),
]

function dnsLoad(type: 'A' | 'SRV'): Load {
  return { name: `DNS ${type}`, run: ({ ports }, count) => sendDnsQueries(ports.dns, type, count, CONCURRENCY) }
}

function httpLoad(name: string, pathOf: (i: number) => string, minBytes: number): Load {
  const ask = (agent: Agent, port: number, path: string): Promise<void> =>
    new Promise((resolve, reject) => {
      get({ agent, host: '127.0.0.1', port, path }, (response) => {
        let bytes = 0
        response.on('data', (chunk: Buffer) => (bytes += chunk.length))
        response.on('end', () => {
          if (response.statusCode === 200 && bytes >= minBytes) resolve()
          else reject(new Error(`${path}: status ${response.statusCode} with ${bytes} bytes`))
        })
      }).on('error', reject)
    })
  return {
    name,
    async run({ ports }, count) {
      const agent = new Agent({ keepAlive: true })
      let sent = 0
      const client = async (): Promise<void> => {
        while (sent < count) await ask(agent, ports.http, pathOf(sent++))
      }
      await Promise.all(Array.from({ length: CONCURRENCY }, client)).finally(() => agent.destroy())
    },
  }
}
