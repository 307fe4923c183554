import { randomBytes, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { TestProcess } from '../../support/child-process.ts'
import { waitUntil } from '../../support/wait-until.ts'

const PROBE_INTERVAL_MS = 200
/** Each host has its own range of gossip ports, because all hosts have the same name. */
const PORTS = { first: 17_000, perHost: 20 }

/** How a recipe is started. */
export interface Service {
  readonly folder: string
  /** The arguments of `node`. */
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/** One machine. Its process keeps its addresses when it is replaced. */
export interface Host {
  readonly port: number
  readonly gossip: string
  process?: TestProcess
  /** The result of the load balancer's last probe. */
  isReady: boolean
}

/** The hosts of a service, and a load balancer that knows of a shutdown only through `/readyz`. */
export class Deployment implements AsyncDisposable {
  readonly hosts: readonly Host[]
  readonly key: string = randomBytes(32).toString('base64')
  readonly #service: Service
  readonly #agent = new Agent({ keepAlive: true, timeout: 3000 }) // below the servers' keep-alive timeout
  #isOver = false
  #turn = 0

  /** @param ports - The HTTP port of each host. */
  constructor(service: Service, ports: readonly number[]) {
    const subnet = `127.${randomInt(1, 255)}.${randomInt(255)}`
    this.#service = service
    this.hosts = ports.map((port, i) => {
      return { port, gossip: `${subnet}.${i + 1}:${PORTS.first + i * PORTS.perHost}`, isReady: false }
    })
    for (const host of this.hosts) void this.#probe(host)
  }

  /** Starts a host's process, and waits until it is ready. */
  async start(host: Host): Promise<void> {
    const { folder, args, env } = this.#service
    const join = this.hosts.map(({ gossip }) => gossip).join()
    const variables = {
      ...env,
      PORT: `${host.port}`,
      HEARSAY_BIND: host.gossip,
      HEARSAY_JOIN: join,
      HEARSAY_KEY: this.key,
    }
    host.process = new TestProcess('env', [`--chdir=${folder}`, process.execPath, ...args], variables)
    await waitUntil('a host is ready', () => host.isReady, { seen: () => host.process?.output.slice(-2000) })
  }

  /** Sends SIGTERM to a host's main process, and SIGKILL after the grace period of the guides. */
  async stop(host: Host): Promise<{ code: number | null; output: string }> {
    const running = host.process as TestProcess
    const timer = setTimeout(() => running.signal('SIGKILL'), 30_000)
    running.signal('SIGTERM')
    await running.closed
    clearTimeout(timer)
    host.isReady = false
    return { code: running.child.exitCode, output: running.output.slice(-2000) }
  }

  /** Sends a POST request to one host, on a connection of its own. */
  send({ port }: Host, path: string): ClientRequest {
    return request({ host: '127.0.0.1', port, path, method: 'POST', agent: false })
      .on('error', () => {})
      .end()
  }

  /** Sends a POST request to the next ready host, and never retries it. */
  async post(path: string): Promise<string> {
    const ready = this.hosts.filter(({ isReady }) => isReady)
    const host = ready[this.#turn++ % ready.length]
    if (host === undefined) throw new Error('no host is ready')
    const sent = request({ host: '127.0.0.1', port: host.port, path, method: 'POST', agent: this.#agent }).end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const body = await text(response)
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${response.statusCode} ${body.slice(0, 200)}`)
    return body
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    this.#agent.destroy()
    await Promise.all(this.hosts.map(async (host) => host.process?.kill()))
  }

  async #probe(host: Host): Promise<void> {
    while (!this.#isOver) {
      const probe = request({ host: '127.0.0.1', port: host.port, path: '/readyz', agent: false }).end()
      host.isReady = await once(probe, 'response').then(
        ([response]: IncomingMessage[]) => response?.resume().statusCode === 200,
        () => false,
      )
      await sleep(PROBE_INTERVAL_MS)
    }
  }
}
