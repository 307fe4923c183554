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
  statuses(): Promise<Record<string, string>>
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

  statuses(): Promise<Record<string, string>> {
    return this.#agent.statuses()
  }

  fire(event: string): Promise<void> {
    return this.#agent.ipc.event(event, Buffer.from('payload'))
  }

  async onUserEvent(listener: (name: string, at: number) => void): Promise<void> {
    await this.#agent.ipc.stream('user', (record) => listener(record.Name ?? '', performance.now()))
  }

  /** Polls the member list, because Serf's event stream lags by a second due to coalescing. */
  async waitForFailure(name: string, timeoutMs: number): Promise<number> {
    const hasFailed = async (): Promise<boolean> => (await this.statuses())[name] === 'failed'
    await waitUntil(`${this.name} sees ${name} failed`, hasFailed, { timeoutMs, everyMs: POLL_MS })
    return performance.now()
  }
}

/** A hearsay agent, controlled over HTTP. */
export class HearsayMember implements BenchMember {
  readonly #agent: HearsayAgent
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
    await this.#agent.start(join)
    this.#stop = await this.#agent.follow((event) => {
      if (event.type === 'event') this.#onUserEvent(event.event.name, performance.now())
      else if (event.type === 'fail') this.#failed.set(event.member.name, performance.now())
      else if (event.type === 'join') this.#failed.delete(event.member.name)
    })
  }

  async kill(): Promise<void> {
    this.#stop()
    await this.#agent.kill()
  }

  join(address: string): Promise<void> {
    return this.#agent.join(address)
  }

  statuses(): Promise<Record<string, string>> {
    return this.#agent.statuses()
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
