import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from '../../support/child-process.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'

const TOKEN = randomBytes(24).toString('hex')

/** One host, whose agent keeps its settings and its data directory across versions. */
export class Host {
  readonly name: string
  readonly gossip: string
  readonly http: string
  readonly dns: string
  /** Every line that its agents have logged. */
  readonly log: string[] = []
  /** Increases when the agent starts to stop, and when it is ready. It is odd while the agent must answer. */
  epoch = 0
  readonly #folder: string
  readonly #args: readonly string[]
  #running: { readonly program: string; readonly process: TestProcess } | undefined

  constructor(name: string, folder: string, [gossip, http, dns]: readonly number[], args: readonly string[]) {
    this.name = name
    this.#folder = folder
    this.gossip = `127.0.0.1:${gossip}`
    this.http = `127.0.0.1:${http}`
    this.dns = `127.0.0.1:${dns}`
    this.#args = ['--name', name, '--bind', this.gossip, '--http', this.http, '--dns', this.dns, ...args]
  }

  /** Starts the agent of a checkout, and waits until it reports that it is ready. */
  async start(root: string): Promise<void> {
    const program = join(root, 'packages/agent/dist/main.js')
    const agent = new TestProcess(process.execPath, [program, 'agent', ...this.#args], {}, (line) =>
      this.log.push(line),
    )
    this.#running = { program, process: agent }
    const isReady = async (): Promise<boolean> => (await this.call('GET', '/v1/hearsay/health/ready')).status === 200
    await waitUntil(`${this.name} is ready`, isReady, { seen: () => agent.output.slice(-1000) })
    this.epoch++
  }

  /** Returns the agent's exit code. */
  async stop(signal: NodeJS.Signals): Promise<number | null | undefined> {
    const agent = this.#running?.process
    this.epoch += this.epoch % 2
    agent?.signal(signal)
    await agent?.exited
    return agent?.child.exitCode
  }

  /** Sends an HTTP request. The status is 0 if there is no response. */
  async call(method: string, path: string, body?: string | object): Promise<{ status: number; text: string }> {
    const payload = typeof body === 'object' ? JSON.stringify(body) : (body ?? null)
    const init = { method, body: payload, headers: { authorization: `Bearer ${TOKEN}` } }
    try {
      const response = await fetch(`http://${this.http}${path}`, { ...init, signal: AbortSignal.timeout(30_000) })
      return { status: response.status, text: await response.text() }
    } catch (error) {
      return { status: 0, text: String((error as Error).cause ?? error) }
    }
  }

  /** Returns the output of a command of the agent's own version. */
  async command(...args: string[]): Promise<string> {
    const env = { HEARSAY_HTTP_ADDR: this.http, HEARSAY_TOKEN_DIR: this.#folder }
    const { stdout, stderr } = await runProgram(process.execPath, [this.#running?.program ?? '', ...args], { env })
    return stdout + stderr
  }
}

/** The hosts of an encrypted cluster with partition detection. No agent is running at first. */
export class MixedAgents implements AsyncDisposable {
  readonly hosts: Host[] = []
  readonly #size: number
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-upgrade-'))

  constructor(size: number) {
    this.#size = size
    writeFileSync(join(this.#folder, 'key'), randomBytes(32).toString('base64'), { mode: 0o600 })
    writeFileSync(join(this.#folder, 'token'), TOKEN, { mode: 0o600 })
  }

  /** Adds a host whose seeds are the first two hosts. */
  async add(name: string, args: readonly string[] = []): Promise<Host> {
    const at = (file: string): string => join(this.#folder, file)
    const host = new Host(name, this.#folder, await freePorts(3), [
      ...['--key-file', at('key'), '--token-file', at('token'), '--token-dir', this.#folder, '--data-dir', at(name)],
      ...['--partition', `expected=${this.#size}`, ...args],
      ...this.hosts.slice(0, 2).flatMap(({ gossip }) => ['--join', gossip]),
    ])
    this.hosts.push(host)
    return host
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop('SIGKILL')))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
