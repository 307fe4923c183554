import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from '../support/child-process.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { runProgram } from '../support/run-program.ts'
import { SerfAgent } from '../support/serf-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** The kind of agent that serves Serf's CLI. */
export type CliSideKind = 'serf' | 'hearsay'

/** The RPC auth key. */
const AUTH_KEY = 'secret'

/** The result of a command, with ports replaced by placeholders that are the same for both kinds. */
export interface CliResult {
  readonly code: number
  readonly output: string
}

/**
 * A cluster for running Serf's CLI against the agent `alpha`, which is either Serf or hearsay. The other members are
 * Serf agents: `delta`, which responds to the query `uptime`, and `gamma`. Apart from ports, the setup is the same for
 * both kinds.
 */
export class CliSide {
  readonly kind: CliSideKind
  readonly #program: string
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-cli-'))
  readonly #ports: readonly number[]
  readonly #alpha: SerfAgent | HearsayAgent
  readonly #others: readonly SerfAgent[]

  private constructor(kind: CliSideKind, program: string, ports: readonly number[], key: string | undefined) {
    const [port = 0, rpcPort = 0, httpPort = 0, ...rest] = ports
    this.kind = kind
    this.#program = program
    this.#ports = ports
    this.#alpha =
      kind === 'serf'
        ? new SerfAgent({ program, name: 'alpha', port, rpcPort, args: this.#serfArgs(key) })
        : new HearsayAgent({ name: 'alpha', port, httpPort, args: this.#hearsayArgs(rpcPort, key) })
    this.#others = ['delta', 'gamma'].map((name, i) => {
      const handler = name === 'delta' ? ['-event-handler=query:uptime=echo up 3 days'] : []
      const args = ['-tag=role=db', ...handler, ...encryptedBy(key)]
      return new SerfAgent({ program, name, port: rest[2 * i] ?? 0, rpcPort: rest[2 * i + 1] ?? 0, args })
    })
  }

  /** @param key - The cluster's encryption key, in base64. */
  static async start(kind: CliSideKind, program: string, key?: string): Promise<CliSide> {
    const side = new CliSide(kind, program, await freePorts(7), key)
    try {
      const first = await side.#alpha.start()
      await Promise.all(side.#others.map((other) => other.start(first.address)))
      await side.#untilConverged()
    } catch (error) {
      await side.stop()
      throw error
    }
    return side
  }

  /** Runs a Serf CLI command against `alpha`. `@delta` in an argument is replaced by that agent's address. */
  async run(args: readonly string[], authKey: string = AUTH_KEY): Promise<CliResult> {
    const [command = '', ...rest] = args.map((arg) => arg.replace('@delta', this.#others[0]?.address ?? ''))
    const { code, stdout, stderr } = await runProgram(this.#program, [command, ...this.#access(authKey), ...rest])
    return { code, output: this.#maskPorts(`${stdout}${stderr}`) }
  }

  /** Starts `serf monitor` against `alpha`. Returns functions that read its output and stop it. */
  monitor(): { readonly output: () => string; readonly stop: () => Promise<void> } {
    const monitor = new TestProcess(this.#program, ['monitor', ...this.#access(AUTH_KEY), '-log-level=debug'])
    return { output: () => this.#maskPorts(monitor.output), stop: () => monitor.kill() }
  }

  /** Kills `gamma` without a leave. */
  async killGamma(): Promise<void> {
    await this.#others[1]?.kill()
  }

  /** Resolves when `alpha` has exited. */
  get ended(): Promise<void> {
    return this.#alpha.process.exited
  }

  async stop(): Promise<void> {
    await Promise.all([this.#alpha, ...this.#others].map((agent) => agent.kill()))
    rmSync(this.#folder, { recursive: true, force: true })
  }

  async #untilConverged(): Promise<void> {
    const isConverged = async (): Promise<boolean> => {
      const all = await Promise.all(this.#others.map((other) => other.statuses()))
      const { output } = await this.run(['members', '-status=alive'])
      const known = output.split('\n').filter((line) => line.includes('alive')).length
      return known === 3 && all.every((statuses) => Object.values(statuses).join() === 'alive,alive,alive')
    }
    await waitUntil(`all members of the ${this.kind} cluster see each other`, isConverged, {
      timeoutMs: 90_000,
      everyMs: 200,
    })
  }

  #access(authKey: string): string[] {
    return [`-rpc-addr=127.0.0.1:${this.#ports[1]}`, ...(authKey === '' ? [] : [`-rpc-auth=${authKey}`])]
  }

  #serfArgs(key: string | undefined): string[] {
    const file = join(this.#folder, 'serf.json')
    writeFileSync(file, JSON.stringify({ rpc_auth: AUTH_KEY }))
    return [`-config-file=${file}`, '-tag=role=web', ...encryptedBy(key)]
  }

  #hearsayArgs(rpcPort: number, key: string | undefined): string[] {
    const file = join(this.#folder, 'rpc-key')
    writeFileSync(file, AUTH_KEY)
    const rpc = ['--rpc', `127.0.0.1:${rpcPort}`, '--rpc-auth-file', file]
    return [...rpc, '--tag', 'role=web', ...(key === undefined ? [] : ['--key', key])]
  }

  /** Replaces ports with placeholders of the same width (five digits), so that columns stay aligned. */
  #maskPorts(text: string): string {
    return this.#ports.reduce((result, port, i) => result.replaceAll(String(port), String(i + 1).repeat(5)), text)
  }
}

function encryptedBy(key: string | undefined): string[] {
  return key === undefined ? [] : [`-encrypt=${key}`]
}
