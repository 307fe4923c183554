import { request } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY } from '../../support/project.ts'
import type { TwoSwitches } from '../../support/two-switches.ts'

/** Loaded into the agent's process. It connects a Unix socket, which no namespace confines, to the HTTP port. */
const RELAY = `import { connect, createServer } from 'node:net'
createServer((client) => {
  const inner = connect(8500, '127.0.0.1')
  client.on('error', () => inner.destroy()).pipe(inner).on('error', () => client.destroy()).pipe(client)
}).listen(process.env.RELAY_SOCKET)`

/** The response of a {@link NamespaceAgent}. Its status is 0 if the agent could not be reached. */
export interface AgentResponse {
  readonly status: number
  readonly body: string
  readonly lastContactMs: number
}

/** An agent process on a host of {@link TwoSwitches}, with the default ports. */
export class NamespaceAgent {
  readonly process: TestProcess
  readonly #socketPath: string

  constructor(network: TwoSwitches, host: number, folder: string, args: readonly string[]) {
    this.#socketPath = join(folder, `${host}.sock`)
    const [command = '', ...wrapper] = network.wrapperOf(host)
    const node = [process.execPath, '--import', `data:text/javascript,${encodeURIComponent(RELAY)}`, HEARSAY]
    const agent = ['agent', '--bind', `${network.addressOf(host)}:7946`, '--insecure-http', '--token-dir', folder]
    this.process = new TestProcess(command, [...wrapper, ...node, ...agent, ...args], {
      RELAY_SOCKET: this.#socketPath,
    })
  }

  /** Sends a GET request, or a PUT request if there is a body. */
  request(path: string, body?: object): Promise<AgentResponse> {
    const method = body === undefined ? 'GET' : 'PUT'
    return new Promise((resolve) => {
      const onError = (error: Error): void => resolve({ status: 0, body: error.message, lastContactMs: 0 })
      const options = { socketPath: this.#socketPath, path, method, signal: AbortSignal.timeout(30_000) }
      request(options, (response) => {
        const lastContactMs = Number(response.headers['x-consul-lastcontact'])
        text(response).then((all) => resolve({ status: response.statusCode ?? 0, body: all, lastContactMs }), onError)
      })
        .on('error', onError)
        .end(JSON.stringify(body))
    })
  }
}
