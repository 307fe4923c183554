import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from '../../../support/child-process.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { HearsayAgent } from '../../../support/hearsay-agent.ts'
import { findPeer, type PeerProgram } from '../../../support/peers.ts'
import { runProgram } from '../../../support/run-program.ts'
import { waitUntil } from '../../../support/wait-until.ts'
import { Backend } from './backend.ts'

/** Clients read from `edge`, which also has the strong store. The services run on the hosts. */
export type AgentName = 'edge' | 'host-1' | 'host-2'

/** The instances of the service `web`. */
export type InstanceId = 'web-1' | 'web-2' | 'web-3'

const AGENTS: readonly AgentName[] = ['edge', 'host-1', 'host-2']

/** Three agent processes with default timing, three HTTP servers, and the programs that use them. */
export class Cluster implements AsyncDisposable {
  readonly token: string = randomUUID()
  readonly agents: Readonly<Record<AgentName, HearsayAgent>>
  readonly backends: Readonly<Record<InstanceId, Backend>>
  /** The DNS port of `edge`. */
  readonly dnsPort: number
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-clients-'))
  readonly #cleanups: (() => unknown)[] = []
  readonly #signal: AbortSignal
  readonly #disposed = new AbortController()

  private constructor(ports: number[], signal: AbortSignal) {
    const port = (): number => ports.pop() as number
    this.#signal = AbortSignal.any([signal, this.#disposed.signal])
    this.dnsPort = port()
    const shared = ['--token-file', this.write('token', this.token), '--strong-store', 'embedded:edge']
    const agent = (name: AgentName, ...more: string[]): HearsayAgent =>
      new HearsayAgent({
        name,
        port: port(),
        httpPort: port(),
        args: [...shared, '--data-dir', this.path(name), ...more],
      })
    this.agents = {
      edge: agent('edge', '--dns', `127.0.0.1:${this.dnsPort}`),
      'host-1': agent('host-1'),
      'host-2': agent('host-2'),
    }
    this.backends = { 'web-1': new Backend(port()), 'web-2': new Backend(port()), 'web-3': new Backend(port()) }
    for (const backend of Object.values(this.backends)) this.defer(() => backend.close())
  }

  /** Reserves the ports. Call {@link start} next. */
  static async create(signal: AbortSignal): Promise<Cluster> {
    return new Cluster(await freePorts(10), signal)
  }

  async start(): Promise<void> {
    await Promise.all(AGENTS.map((name) => this.startAgent(name)))
    await this.until('all agents are members', async () => (await this.agents.edge.members()).length === AGENTS.length)
  }

  /** Starts an agent, or starts it again with the data that it had. */
  async startAgent(name: AgentName): Promise<void> {
    const agent = this.agents[name]
    this.defer(() => agent.process.kill())
    await agent.start(name === 'edge' ? undefined : this.agents.edge.address)
  }

  /** The `host:port` of an agent's HTTP API. */
  http(name: AgentName): string {
    return `127.0.0.1:${this.agents[name].options.httpPort}`
  }

  path(name: string): string {
    return join(this.#folder, name)
  }

  /** Writes a temporary file, an object as JSON, and returns its path. */
  write(name: string, contents: string | object): string {
    writeFileSync(this.path(name), typeof contents === 'string' ? contents : JSON.stringify(contents))
    return this.path(name)
  }

  /** Starts a program that runs until the cluster is disposed of. */
  spawn(program: PeerProgram, args: readonly string[], env = {}, onLine?: (line: string) => void): TestProcess {
    this.#signal.throwIfAborted()
    const child = new TestProcess(findPeer(program) as string, args, { CHECKPOINT_DISABLE: '1', ...env }, onLine)
    this.defer(() => child.kill())
    return child
  }

  /** The environment with which the `consul` command uses an agent. */
  consulEnvironment(agent: AgentName): Record<string, string> {
    return { CONSUL_HTTP_ADDR: this.http(agent), CONSUL_HTTP_TOKEN: this.token, CHECKPOINT_DISABLE: '1' }
  }

  /** Runs the `consul` command, and returns its output. Throws unless it exits with `code`. */
  async consul(agent: AgentName, args: readonly string[], code = 0): Promise<string> {
    const options = { env: this.consulEnvironment(agent), signal: this.#signal, timeoutMs: 60_000 }
    const result = await runProgram(findPeer('consul') as string, args, options)
    if (result.code === code) return result.stdout.trim()
    throw new Error(`consul ${args.join(' ')} exited with ${result.code}: ${result.stdout}${result.stderr}`)
  }

  /** Polls until a condition is true, and returns the elapsed milliseconds. An error counts as false. */
  until(description: string, predicate: () => boolean | Promise<boolean>, seen?: () => unknown): Promise<number> {
    let lastError = ''
    const attempt = async (): Promise<boolean> => {
      this.#signal.throwIfAborted()
      try {
        return await predicate()
      } catch (error) {
        lastError = String(error)
        return false
      }
    }
    return waitUntil(description, attempt, { everyMs: 250, seen: () => [seen?.(), lastError] })
  }

  /** Registers a function to call on disposal. */
  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed.abort()
    await Promise.all(this.#cleanups.map((cleanup) => cleanup()))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
