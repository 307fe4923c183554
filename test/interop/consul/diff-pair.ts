import { isDeepStrictEqual } from 'node:util'
import { HashicorpServer } from '../hashicorp-server.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { differences } from './compare.ts'
import type { DiffRequest } from './diff-request.ts'
import { Endpoint } from './endpoint.ts'

type Fields = Readonly<Record<string, unknown>>

/** A real Consul server and a hearsay agent, which get the same requests. */
export class DiffPair implements AsyncDisposable {
  readonly #server: HashicorpServer
  readonly #agent: HearsayAgent
  readonly #consul: Endpoint
  readonly #hearsay: Endpoint

  private constructor(program: string, ports: readonly number[], directory: string | undefined) {
    const [http = 0, dns = 0, server = 0, lan = 0, wan = 0, port = 0, httpPort = 0, dnsPort = 0] = ports
    const config = {
      node_name: 'n1',
      server: true,
      bootstrap_expect: 1,
      bind_addr: '127.0.0.1',
      check_update_interval: '0s',
      ports: { http, dns, server, serf_lan: lan, serf_wan: wan },
      performance: { raft_multiplier: 1 },
    }
    this.#server = new HashicorpServer(
      program,
      '-config-file',
      config,
      http,
      directory ? ['-config-dir', directory] : [],
    )
    const args = ['--insecure-http', '--dns', `127.0.0.1:${dnsPort}`, '--strong-store', 'embedded:n1']
    args.push('--check-update-interval-ms', '0', ...(directory ? ['--config', directory] : []))
    this.#agent = new HearsayAgent({ name: 'n1', port, httpPort, args })
    this.#consul = new Endpoint(http, dns)
    this.#hearsay = new Endpoint(httpPort, dnsPort)
  }

  /** @param directory - A configuration directory for both. */
  static async start(program: string, directory?: string): Promise<DiffPair> {
    const pair = new DiffPair(program, await freePorts(8), directory)
    try {
      await Promise.all([pair.#server.ready(), pair.#agent.start()])
      const hasNode = async (): Promise<boolean> =>
        (await pair.#server.call<Fields[]>('GET', 'catalog/nodes'))[0]?.['TaggedAddresses'] instanceof Object &&
        (await pair.#server.call<Fields[]>('GET', 'health/node/n1')).length > 0
      await pair.#server.until('Consul lists itself', hasNode)
    } catch (error) {
      await pair[Symbol.asyncDispose]()
      throw error
    }
    return pair
  }

  /** Sends a request to both, and returns the differences between the answers. */
  async compare(request: DiffRequest): Promise<string[]> {
    const [expected, actual] = await Promise.all([this.#consul.ask(request), this.#hearsay.ask(request)])
    const isAgentWrite = 'path' in request && request.method === 'PUT' && request.path.startsWith('/v1/agent/')
    if (isAgentWrite) await this.#server.until('Consul has updated its catalog', () => this.#isInSync())
    return differences(expected, actual)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#server[Symbol.asyncDispose](), this.#agent.kill()])
  }

  /** A Consul agent copies its registrations to the catalog after it has responded. */
  async #isInSync(): Promise<boolean> {
    const get = <T>(path: string): Promise<T> => this.#server.call<T>('GET', path)
    const [services, checks, node, health] = await Promise.all([
      get<Record<string, Fields>>('agent/services'),
      get<Record<string, Fields>>('agent/checks'),
      get<{ Services: Record<string, Fields> }>('catalog/node/n1'),
      get<Fields[]>('health/node/n1'),
    ])
    const describe = (items: readonly Fields[], fields: readonly string[]): string[] =>
      items
        .filter(({ ID, CheckID }) => ID !== 'consul' && CheckID !== 'serfHealth')
        .map((item) => JSON.stringify(fields.map((field) => item[field])).replaceAll(/null|\[\]|\{\}|""|\b0\b/g, ''))
        .sort()
    const service = ['ID', 'Service', 'Tags', 'Meta', 'Address', 'Port', 'Weights']
    const check = ['CheckID', 'Name', 'Status', 'Output', 'Notes', 'ServiceID']
    return (
      isDeepStrictEqual(describe(Object.values(services), service), describe(Object.values(node.Services), service)) &&
      isDeepStrictEqual(describe(Object.values(checks), check), describe(health, check))
    )
  }
}
