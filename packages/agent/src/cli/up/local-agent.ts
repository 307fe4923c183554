import type { Member, NodeStats } from 'hearsay'
import type { EventLine } from '../../index.ts'
import { AgentClient } from '../agent-client.ts'
import { type AgentAddresses, type AgentProcess, spawnAgent } from './spawn-agent.ts'

/** The state of an agent's process. */
export type ProcessState = 'starting' | 'running' | 'paused' | 'down'

/** Callbacks for a local agent's events and exit. */
export interface LocalAgentListener {
  onEvent(agent: LocalAgent, event: EventLine): void
  onExit(agent: LocalAgent): void
}

/** The polling timeout, in milliseconds. It is needed because a paused agent never responds. */
const POLL_TIMEOUT_MS = 1000

/** An agent that runs as a child process on the loopback interface. */
export class LocalAgent {
  readonly name: string
  /** The agent's member list at the last poll. */
  members: readonly Member[] = []
  stats: NodeStats | undefined
  /** Whether the user has killed the agent. If true, the agent is not restarted automatically. */
  staysDown = false
  readonly #args: readonly string[]
  readonly #key: string | undefined
  readonly #listener: LocalAgentListener
  readonly #rates = new PacketRates()
  #state: ProcessState = 'down'
  #addresses: AgentAddresses | undefined
  #process: AgentProcess | undefined

  /** @param args - Arguments for `hearsay agent`, without the addresses. */
  constructor(name: string, args: readonly string[], listener: LocalAgentListener, key?: string) {
    this.name = name
    this.#args = args
    this.#key = key
    this.#listener = listener
  }

  get state(): ProcessState {
    return this.#state
  }

  get pid(): number | undefined {
    return this.#process?.child.pid
  }

  /** The gossip `host:port`. Empty until the first start. */
  get address(): string {
    return this.#addresses?.address ?? ''
  }

  /** The HTTP `host:port`. */
  get http(): string {
    return this.#addresses?.http ?? ''
  }

  /** The `host:port` of the DNS server. */
  get dns(): string {
    return this.#addresses?.dns ?? ''
  }

  /** Packets sent and received per second, over the last sampling period. */
  get rates(): { readonly sent: number; readonly received: number } {
    return this.#rates
  }

  /**
   * Starts the process, reusing its previous ports.
   * @throws {Error} If the agent exits before listening. The error includes the agent's stderr output.
   */
  async start(seeds: readonly string[]): Promise<void> {
    this.#state = 'starting'
    this.staysDown = false
    const { address = ANY_PORT, http = ANY_PORT, dns = ANY_PORT } = this.#addresses ?? {}
    const joins = seeds.flatMap((seed) => ['--join', seed])
    const addresses = ['--bind', address, '--http', http, '--dns', dns]
    const args = ['--name', this.name, ...addresses, '--log-level', 'warn', ...this.#args, ...joins]
    const process = spawnAgent(args, this.#key)
    this.#process = process
    void process.exited.then(() => this.#onExit(process))
    this.#addresses = await process.started
    this.#state = 'running'
    void this.#follow(process)
  }

  /** Kills the process with SIGKILL, to simulate a crash. */
  async kill(): Promise<void> {
    this.#process?.child.kill('SIGKILL')
    await this.#process?.exited
  }

  /** Suspends the process with SIGSTOP. Does nothing on Windows, which has no such signal. */
  pause(): void {
    if (process.platform === 'win32') return
    if (this.#state === 'running' && this.#process?.child.kill('SIGSTOP') === true) this.#state = 'paused'
  }

  resume(): void {
    if (this.#state === 'paused' && this.#process?.child.kill('SIGCONT') === true) this.#state = 'running'
  }

  async sendEvent(name: string, payload: string): Promise<void> {
    await this.#client().event(name, Buffer.from(payload), false)
  }

  /** Polls the member list and counters. Keeps the previous values on timeout. */
  async refresh(): Promise<void> {
    if (this.#state !== 'running') return
    const timeout = AbortSignal.timeout(POLL_TIMEOUT_MS)
    try {
      const [{ members }, stats] = await Promise.all([this.#client().members(timeout), this.#client().stats(timeout)])
      this.members = members
      this.stats = stats
      this.#rates.update(stats)
    } catch {
      // The agent was paused or has exited. The next poll will show which.
    }
  }

  #client(): AgentClient {
    return new AgentClient(this.http)
  }

  async #follow(process: AgentProcess): Promise<void> {
    try {
      for await (const event of this.#client().events([])) {
        if (this.#process === process) this.#listener.onEvent(this, event)
      }
    } catch {
      // #onExit reports the exit.
    }
  }

  #onExit(process: AgentProcess): void {
    if (this.#process !== process) return
    this.#state = 'down'
    this.members = []
    this.stats = undefined
    this.#rates.reset()
    this.#listener.onExit(this)
  }
}

const ANY_PORT = '127.0.0.1:0'

/** Converts packet counters to rates. */
class PacketRates {
  sent = 0
  received = 0
  #last: { readonly at: number; readonly sent: number; readonly received: number } | undefined

  update({ packetsSent: sent, packetsReceived: received }: NodeStats): void {
    const at = performance.now()
    const last = this.#last
    if (last !== undefined && at - last.at < MIN_SPAN_MS) return
    this.#last = { at, sent, received }
    if (last === undefined) return
    const seconds = (at - last.at) / 1000
    this.sent = (sent - last.sent) / seconds
    this.received = (received - last.received) / seconds
  }

  reset(): void {
    this.#last = undefined
    this.sent = 0
    this.received = 0
  }
}

/** The minimum period over which a packet rate is measured. A shorter period would make the rate fluctuate. */
const MIN_SPAN_MS = 900
