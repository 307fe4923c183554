import { TestProcess } from './child-process.ts'
import { SerfIpc } from './serf-ipc.ts'
import { waitUntil } from './wait-until.ts'

/** Options for {@link SerfAgent}. */
export interface SerfAgentOptions {
  readonly program: string
  readonly name: string
  readonly port: number
  readonly rpcPort: number
  readonly args?: readonly string[]
  /** Receives every log line. */
  readonly onLine?: (line: string) => void
}

/** A Serf agent process on loopback, with an RPC connection. */
export class SerfAgent {
  readonly options: SerfAgentOptions
  #process: TestProcess | undefined
  #ipc: SerfIpc | undefined

  constructor(options: SerfAgentOptions) {
    this.options = options
  }

  get name(): string {
    return this.options.name
  }

  get address(): string {
    return `127.0.0.1:${this.options.port}`
  }

  /** The current or most recent process. Throws if the agent was never started. */
  get process(): TestProcess {
    if (this.#process === undefined) throw new Error(`serf agent ${this.name} was not started`)
    return this.#process
  }

  /** The RPC connection. Throws if it was never established. */
  get ipc(): SerfIpc {
    if (this.#ipc === undefined) throw new Error(`serf agent ${this.name} was never connected`)
    return this.#ipc
  }

  /** Starts or restarts the agent and waits until it responds. */
  async start(join?: string): Promise<this> {
    const { program, name, port, rpcPort, args = [], onLine } = this.options
    const joining = join === undefined ? [] : [`-join=${join}`]
    const fixed = ['agent', `-node=${name}`, `-bind=127.0.0.1:${port}`, `-rpc-addr=127.0.0.1:${rpcPort}`]
    this.#process = new TestProcess(program, [...fixed, '-log-level=info', ...args, ...joining], {}, onLine)
    await waitUntil(`serf agent ${name} responds`, () => this.#connect(), {
      seen: () => this.process.output.slice(-500),
    })
    return this
  }

  /** Returns the member statuses by name. */
  async statuses(): Promise<Record<string, string>> {
    return Object.fromEntries((await this.ipc.members()).map((member) => [member.Name, member.Status]))
  }

  /** Kills the agent with SIGKILL, if it was started. */
  async kill(): Promise<void> {
    this.#ipc?.close()
    await this.#process?.kill()
  }

  async #connect(): Promise<boolean> {
    try {
      this.#ipc = await SerfIpc.open(this.options.rpcPort)
      return true
    } catch {
      return false
    }
  }
}
