import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TestProcess } from '../../support/child-process.ts'
import { freePort } from '../../support/free-ports.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'
import { type Address, APPLICATION, call } from './client.ts'
import type { Settings } from './server-process.ts'
import { Users } from './users.ts'

/** The line that the first process prints. */
export const CREATION_NOTICE: RegExp = /^hearsay: created the data directory .*\n/m

/** The environment variables of a process. */
export type Environment = Settings & Readonly<Record<`HEARSAY_${string}` | 'TMPDIR', string>>

/** How to start a process. */
export interface Launch {
  /** Default: a free port. */
  readonly address?: Address
  readonly env?: Partial<Environment>
  /** Default: Node.js with the application. */
  readonly command?: readonly string[]
}

/** A process of the application, or a program that runs one. */
export class Server extends TestProcess {
  readonly address: Address

  constructor(address: Address, [program, ...args]: readonly string[], env: NodeJS.ProcessEnv) {
    super(program as string, args, env)
    this.address = address
  }

  /** The exit code or the signal, or null while the process runs. */
  get ending(): number | string | null {
    return this.child.exitCode ?? this.child.signalCode
  }

  isReady(): Promise<boolean> {
    return call(this.address, 'GET /readyz').then(Boolean, () => false)
  }

  async untilReady(): Promise<this> {
    const seen = (): string => this.output.slice(-2000)
    await waitUntil('the server is ready', () => this.ending !== null || this.isReady(), { everyMs: 50, seen })
    if (this.ending !== null) throw new Error(`the server has ended with ${this.ending}: ${seen()}`)
    return this
  }

  async untilEnded(): Promise<void> {
    await waitUntil('the server has ended', () => this.ending !== null, { seen: () => this.output.slice(-2000) })
    await this.closed
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.signal(signal)
    await this.untilEnded()
  }
}

/** One installation of the application: its folder, its users, and the processes that it has had. */
export class Deployment {
  readonly folder: string
  /** The name starts with a dot, so that watchers ignore the directory. */
  readonly dataDir: string
  readonly users: Users = new Users()
  readonly #name: string
  readonly #report: Report
  readonly #lossFile: string
  readonly #servers: Server[] = []
  #worst = { errors: 0, summary: 'not counted' }

  constructor(name: string, folder: string, report: Report) {
    this.folder = folder
    this.dataDir = join(folder, 'data')
    this.#name = name
    this.#report = report
    this.#lossFile = join(folder, 'losses')
    mkdirSync(folder)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const losses = existsSync(this.#lossFile) ? readFileSync(this.#lossFile, 'utf8') : ''
    this.expect(losses === '', `the map has reported lost keys: ${losses}`)
    this.expect(this.users.missed === 0, `${this.users.missed} logouts did not find their session`)
    this.#report.figure(this.#name, this.#worst.summary)
    for (const server of this.#servers) server.signal('SIGTERM') // watchers pass it on
    await Promise.race([Promise.all(this.#servers.map(({ closed }) => closed)), sleep(10_000, 0, { ref: false })])
    await Promise.all(this.#servers.map((server) => server.kill()))
  }

  /** Also unsets the test runner's `HEARSAY_*` variables, about which `optionsFromEnv()` would warn. */
  environment(address: Address): NodeJS.ProcessEnv {
    const inherited = Object.keys(process.env).filter((name) => name.startsWith('HEARSAY_'))
    const unset = Object.fromEntries(inherited.map((name) => [name, undefined]))
    return { ...unset, LISTEN: `${address}`, HEARSAY_DATA_DIR: this.dataDir, LOSS_FILE: this.#lossFile }
  }

  async spawn({ address, env, command = [process.execPath, APPLICATION] }: Launch = {}): Promise<Server> {
    const listen = address ?? (await freePort())
    const server = new Server(listen, command, { ...this.environment(listen), ...env })
    this.#servers.push(server)
    return server
  }

  /** Spawns a process, and waits until its `/readyz` answers 200. */
  async start(launch?: Launch): Promise<Server> {
    return (await this.spawn(launch)).untilReady()
  }

  /** Stops a process, which must exit with 0 and must have printed nothing but the creation of its directory. */
  async stopCleanly(server: Server, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await server.stop(signal)
    const output = server.output.replace(CREATION_NOTICE, '')
    this.expect(server.ending === 0 && output === '', `${signal} ended with ${server.ending}: ${output}`)
  }

  /** Expects that a process knows every session and every logout. It gets no second try. */
  async verify({ address }: { readonly address: Address }, when: string): Promise<void> {
    const { sessions, lost, logouts, undone } = await this.users.count(address)
    const summary = `${sessions - lost} of ${sessions} sessions, ${logouts - undone} of ${logouts} logouts`
    if (this.#worst.errors <= lost + undone) this.#worst = { errors: lost + undone, summary }
    this.expect(lost + undone === 0, `kept ${summary} ${when}`)
  }

  expect(condition: boolean, problem: string): void {
    this.#report.expect(condition, `${this.#name}: ${problem}`)
  }
}
