import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { Agent, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { TestProcess } from '../../test/support/child-process.ts'
import { freePorts } from '../../test/support/free-ports.ts'
import { findPeer, missingPeer } from '../../test/support/peers.ts'
import { HEARSAY } from '../../test/support/project.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import type { Bench, Work } from '../all/bench.ts'
import { cpuMicrosecondsOf } from '../support/process-cost.ts'

/** Describes one agent of a benchmark. */
export interface AgentSetup {
  readonly product: 'Consul' | 'hearsay'
  /** Default: `n0`. */
  readonly name?: string
  /** The agent to join. A Consul agent without one is the server. */
  readonly seed?: RunningAgent | undefined
  /** Whether Consul answers DNS queries from its cache. By default, it reads the catalog for each query. */
  readonly cachesDns?: boolean
}

/** A response with the status 200. */
export interface Reply {
  readonly body: Buffer
  readonly index: string
  readonly isFromCache: boolean
}

type Ports = Readonly<Record<'gossip' | 'http' | 'dns' | 'server', number>>

const TIMEOUT_MS = 60_000

/** An agent of Consul or hearsay, with default timing and a data directory. Loopback needs no token. */
export class RunningAgent implements AsyncDisposable {
  readonly product: AgentSetup['product']
  readonly ports: Ports
  /** The program, and the arguments that come before a command. */
  readonly program: readonly [string, ...string[]]
  readonly #setup: AgentSetup
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-bench-agent-'))
  readonly #pool = new Agent({ keepAlive: true, maxFreeSockets: 1000 })
  #process: TestProcess | undefined

  private constructor(setup: AgentSetup, ports: Ports) {
    const program = setup.product === 'Consul' ? findPeer('consul') : process.execPath
    if (program === undefined) throw new Error(missingPeer('consul'))
    this.product = setup.product
    this.program = setup.product === 'Consul' ? [program] : [program, HEARSAY]
    this.ports = ports
    this.#setup = setup
  }

  /** Starts an agent, and waits until it serves the catalog. */
  static async start(setup: AgentSetup): Promise<RunningAgent> {
    const [gossip = 0, http = 0, dns = 0, server = 0] = await freePorts(4)
    const agent = new RunningAgent(setup, { gossip, http, dns, server })
    await agent.restart()
    return agent
  }

  get pid(): number {
    return this.#process?.pid ?? 0
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.signal(signal)
  }

  /** Replaces the process with one that has no services. Returns the milliseconds until `path` is answered. */
  async restart(path = 'catalog/nodes'): Promise<number> {
    await this.#process?.kill()
    // Consul would restore its TTL checks as critical. It must keep its node id.
    const saved = this.product === 'Consul' ? ['data/services', 'data/checks'] : ['data']
    for (const name of saved) rmSync(join(this.#folder, name), { recursive: true, force: true })
    const [program, ...args] = [...this.program, 'agent', ...this.#flags()]
    const startedAt = performance.now()
    const child = new TestProcess(program, args, { CHECKPOINT_DISABLE: '1' })
    this.#process = child
    const isUp = (): Promise<boolean> => this.json(path).then(Boolean, () => false)
    await waitUntil(`${this.product} has started`, isUp, { everyMs: 5, seen: () => child.output.slice(-1000) })
    return performance.now() - startedAt
  }

  /** Sends a GET, or a PUT if there is a body. Rejects unless the status is 200. */
  async call(path: string, body?: string): Promise<Reply> {
    const target = { agent: this.#pool, host: '127.0.0.1', port: this.ports.http, path: `/v1/${path}` }
    const outgoing = request({ ...target, method: body === undefined ? 'GET' : 'PUT', timeout: TIMEOUT_MS })
    outgoing.on('timeout', () => outgoing.destroy(new Error(`${path} timed out`))).end(body)
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
    const { statusCode, headers } = response
    const bytes = await buffer(response)
    if (statusCode !== 200) throw new Error(`${this.product} ${path}: ${statusCode} ${bytes.toString()}`)
    return { body: bytes, index: String(headers['x-consul-index']), isFromCache: 'x-cache' in headers }
  }

  /** Sends a GET, and parses the response. */
  async json<T>(path: string): Promise<T> {
    return JSON.parse((await this.call(path)).body.toString()) as T
  }

  /** Runs `count` operations, and returns the agent's CPU time for each, in microseconds. */
  async costOf(count: number, inFlight: number, operation: (i: number) => Promise<unknown>): Promise<number> {
    let started = 0
    const client = async (): Promise<void> => {
      while (started < count) await operation(started++)
    }
    return (await cpuMicrosecondsOf([this], () => Promise.all(Array.from({ length: inFlight }, client)))) / count
  }

  /** @throws If a result is wrong. */
  expect(isRight: boolean, what: string): void {
    if (!isRight) throw new Error(`${this.product} has a wrong result: ${what}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#pool.destroy()
    await this.#process?.kill()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #flags(): string[] {
    const { name = 'n0', seed, cachesDns = false } = this.#setup
    const { gossip, http, dns, server } = this.ports
    const seeds = seed === undefined ? [] : [`127.0.0.1:${seed.ports.gossip}`]
    const dataDir = join(this.#folder, 'data')
    if (this.product === 'hearsay') {
      const listeners = Object.entries({ bind: gossip, http, dns }).map(([flag, port]) => `--${flag}=127.0.0.1:${port}`)
      const joining = seeds.map((address) => `--join=${address}`)
      return ['--acl-open-loopback', `--name=${name}`, `--data-dir=${dataDir}`, ...listeners, ...joining]
    }
    const config = {
      node_name: name,
      bind_addr: '127.0.0.1',
      retry_join: seeds,
      data_dir: dataDir,
      ...(seed === undefined && { server: true, bootstrap_expect: 1 }),
      ports: { http, dns, server, serf_lan: gossip, serf_wan: -1 },
      performance: { raft_multiplier: 1 },
      limits: { http_max_conns_per_client: 1000 },
      dns_config: { use_cache: cachesDns },
      disable_update_check: true,
    }
    const file = join(this.#folder, 'config.json')
    writeFileSync(file, JSON.stringify(config))
    return ['-config-file', file]
  }
}

/** Adds a row in which both agents run the same round. */
export function compareAgents(
  bench: Bench,
  work: Work & { readonly target?: number },
  [ours, theirs]: readonly [RunningAgent, RunningAgent],
  round: (agent: RunningAgent) => Promise<number>,
): Promise<void> {
  return bench.compare(work, () => round(ours), {
    name: 'Consul',
    round: () => round(theirs),
    target: work.target ?? 2,
  })
}
