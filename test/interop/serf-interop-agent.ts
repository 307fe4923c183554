import { SerfAgent, type SerfAgentOptions } from '../support/serf-agent.ts'
import type { SerfIpcRecord } from '../support/serf-ipc.ts'
import { Journal } from './journal.ts'
import type { InteropAgent, View } from './interop-agent.ts'
import { readSerfLine } from './serf-log.ts'

/**
 * A Serf agent in a scenario. Its log and user events are recorded in a journal. Failures are read from the log, which
 * has them immediately. The event stream reports them seconds later, or not at all if the member is back by then.
 */
export class SerfInteropAgent implements InteropAgent {
  readonly kind = 'serf'
  readonly journal: Journal = new Journal()
  readonly agent: SerfAgent

  constructor(options: SerfAgentOptions) {
    const args = ['-log-level=debug', ...(options.args ?? [])]
    this.agent = new SerfAgent({ ...options, args, onLine: (line) => this.#onLine(line) })
  }

  get name(): string {
    return this.agent.name
  }

  get address(): string {
    return this.agent.address
  }

  async start(join?: string): Promise<void> {
    await this.agent.start(join)
    await this.agent.ipc.stream('user', (record) => this.#onEvent(record))
  }

  kill(): Promise<void> {
    return this.agent.kill()
  }

  leave(): Promise<void> {
    return this.agent.ipc.leave()
  }

  ended(): Promise<void> {
    return this.agent.process.exited
  }

  signal(signal: NodeJS.Signals): void {
    this.agent.process.signal(signal)
  }

  async views(): Promise<ReadonlyMap<string, View>> {
    const members = await this.agent.ipc.members()
    return new Map(members.map(({ Name, Status, Tags }) => [Name, { status: Status, tags: Tags }]))
  }

  setTags(tags: Readonly<Record<string, string>>): Promise<void> {
    return this.agent.ipc.setTags(tags)
  }

  fire(event: string, payload: Uint8Array): Promise<void> {
    return this.agent.ipc.event(event, payload)
  }

  async dropped(): Promise<Readonly<Record<string, number>>> {
    return {}
  }

  #onLine(line: string): void {
    const entry = readSerfLine(line)
    if (entry !== undefined) this.journal.add(entry)
  }

  #onEvent({ Name = '', Payload }: SerfIpcRecord): void {
    this.journal.add({ kind: 'event', name: Name, payload: Buffer.from(Payload ?? []).toString('base64') })
  }
}
