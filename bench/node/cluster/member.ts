import { HearsayAgent } from '../../../test/support/hearsay-agent.ts'
import { SerfAgent } from '../../../test/support/serf-agent.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'

/** An agent under measurement: either Serf or hearsay. */
export interface BenchMember {
  readonly name: string
  readonly address: string
  readonly pid: number
  start(join?: string): Promise<void>
  kill(): Promise<void>
  join(address: string): Promise<void>
  /** Returns how many members this agent sees as alive, including itself. */
  countAlive(): Promise<number>
  fire(event: string): Promise<void>
  /** Calls `listener` with the name of each user event and its arrival time (`performance.now()`). */
  onUserEvent(listener: (name: string, at: number) => void): Promise<void>
  /** Resolves with the time (`performance.now()`) at which this agent reports member `name` as failed. */
  waitForFailure(name: string, timeoutMs: number): Promise<number>
}

/** The interval between polls of an agent's member list, in milliseconds. */
export const POLL_MS = 10

/** A Serf agent, controlled over the same IPC protocol that the Serf CLI uses. */
export class SerfMember implements BenchMember {
  readonly #agent: SerfAgent

  constructor(program: string, name: string, port: number) {
    this.#agent = new SerfAgent({ program, name, port, rpcPort: port + 1, args: ['-profile=lan'] })
  }

  get name(): string {
    return this.#agent.name
  }

  get address(): string {
    return this.#agent.address
  }

  get pid(): number {
    return this.#agent.process.pid
  }

  async start(join?: string): Promise<void> {
    await this.#agent.start(join)
  }

  kill(): Promise<void> {
    return this.#agent.kill()
  }

  join(address: string): Promise<void> {
    return this.#agent.ipc.join(address)
  }

  async countAlive(): Promise<number> {
    return aliveNames(await this.#agent.statuses()).length
  }

  fire(event: string): Promise<void> {
    return this.#agent.ipc.event(event, Buffer.from('payload'))
  }

  async onUserEvent(listener: (name: string, at: number) => void): Promise<void> {
    await this.#agent.ipc.stream('user', (record) => listener(record.Name ?? '', performance.now()))
  }

  /** Polls the member list, because Serf's event stream lags by a second due to coalescing. */
  async waitForFailure(name: string, timeoutMs: number): Promise<number> {
    const hasFailed = async (): Promise<boolean> => (await this.#agent.statuses())[name] === 'failed'
    await waitUntil(`${this.name} sees ${name} failed`, hasFailed, { timeoutMs, everyMs: POLL_MS })
    return performance.now()
  }
}

/** A hearsay agent, controlled over HTTP. */
export class HearsayMember implements BenchMember {
  readonly #agent: HearsayAgent
  readonly #known = new Set<string>()
  readonly #failed = new Map<string, number>()
  #onUserEvent: (name: string, at: number) => void = () => {}
  #stop: () => void = () => {}

  constructor(name: string, port: number) {
    this.#agent = new HearsayAgent({ name, port, httpPort: port + 1, args: ['--profile', 'lan'] })
  }

  get name(): string {
    return this.#agent.name
  }

  get address(): string {
    return this.#agent.address
  }

  get pid(): number {
    return this.#agent.process.pid
  }

  /** Returns the agent's own count of packets sent, and how many of them were the catalog's periodic checksums. */
  async packetsSent(): Promise<{ all: number; catalog: number }> {
    const { packetsSent, messagesSent } = await this.#agent.stats()
    return { all: packetsSent, catalog: messagesSent.datagram?.['catalog_checksums'] ?? 0 }
  }

  async start(join?: string): Promise<void> {
    this.#known.clear()
    this.#failed.clear()
    await this.#agent.start(join)
    this.#stop = await this.#agent.follow((event) => {
      if (event.type === 'event') this.#onUserEvent(event.event.name, performance.now())
      else if (event.type === 'fail') this.#failed.set(event.member.name, performance.now())
      else if (event.type === 'join') {
        this.#known.add(event.member.name)
        this.#failed.delete(event.member.name)
      }
    })
    for (const name of aliveNames(await this.#agent.statuses())) this.#known.add(name)
  }

  async kill(): Promise<void> {
    this.#stop()
    await this.#agent.kill()
  }

  join(address: string): Promise<void> {
    return this.#agent.join(address)
  }

  /** Counts from the event stream. Polling over HTTP would compete with the agents for the CPU. */
  countAlive(): Promise<number> {
    return Promise.resolve([...this.#known].filter((name) => !this.#failed.has(name)).length)
  }

  fire(event: string): Promise<void> {
    return this.#agent.event(event, 'payload')
  }

  async onUserEvent(listener: (name: string, at: number) => void): Promise<void> {
    this.#onUserEvent = listener
  }

  async waitForFailure(name: string, timeoutMs: number): Promise<number> {
    const hasFailed = (): boolean => this.#failed.has(name)
    await waitUntil(`${this.name} sees ${name} failed`, hasFailed, { timeoutMs, everyMs: POLL_MS })
    return this.#failed.get(name) ?? Number.NaN
  }
}

function aliveNames(statuses: Readonly<Record<string, string>>): string[] {
  return Object.keys(statuses).filter((name) => statuses[name] === 'alive')
}
