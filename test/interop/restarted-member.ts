import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { SerfAgent } from '../support/serf-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** The implementation that an instance of the member runs. */
export type Kind = 'serf' | 'hearsay'

/** The result of one instance. */
export interface InstanceResult {
  readonly kind: Kind
  /** The implementation that wrote the snapshot it started from. */
  readonly after: Kind | undefined
  /** The time from its start until it and both other members saw each other alive, in milliseconds. */
  readonly rejoinedAfterMs: number
}

const NAME = 'restarted'
/** The member has to reconnect itself: the others retry only occasionally, and only after marking it failed. */
const TIMEOUT_MS = 60_000
const FLUSH_MS = 700
const EVENT_LOG_LINE: Readonly<Record<Kind, RegExp>> = {
  serf: /Received event: user-event: (\S+)/,
  hearsay: /"event":"([^"]+)".*"user event"/,
}

/**
 * A member of a cluster with a Serf agent and a hearsay node. It is repeatedly killed and restarted as either
 * implementation, each time with only the snapshot left by the previous instance.
 */
export class RestartedMember {
  /** The events that the member has received across all instances, in order. */
  readonly received: string[] = []
  readonly sent: string[] = []
  readonly #program: string
  readonly #snapshot: string
  readonly #node: HearsayNode
  readonly #serf: SerfAgent
  readonly #ports: readonly number[]
  #last: { readonly kind: Kind; readonly agent: SerfAgent | HearsayAgent } | undefined

  private constructor(program: string, snapshot: string, node: HearsayNode, ports: readonly number[]) {
    const [port = 0, rpcPort = 0, ...own] = ports
    this.#program = program
    this.#snapshot = snapshot
    this.#node = node
    this.#ports = own
    this.#serf = new SerfAgent({ program, name: 'serf', port, rpcPort })
  }

  /** Starts the two other members. */
  static async start(program: string, snapshot: string): Promise<RestartedMember> {
    const node = await createNode({ name: 'hearsay', bind: '127.0.0.1:0' })
    const member = new RestartedMember(program, snapshot, node, await freePorts(4))
    await member.#serf.start(node.address)
    return member
  }

  /** Runs and then kills one instance. Events are sent both before it starts and while it runs. */
  async runInstance(kind: Kind): Promise<InstanceResult> {
    const after = this.#last?.kind
    if (after !== undefined) this.#send(`missed-by-${this.sent.length}`)
    const agent = this.#createAgent(kind)
    this.#last = { kind, agent }
    const started = performance.now()
    await agent.start(after === undefined ? this.#node.address : undefined)
    await waitUntil(`${kind}, after ${after}, is back`, () => this.#isConverged(agent), {
      timeoutMs: TIMEOUT_MS,
      seen: () => [this.#node.members(), agent.process.output.slice(-2000)],
    })
    const rejoinedAfterMs = performance.now() - started
    while (!(await this.#isPersisted(this.#send(`heard-by-${this.sent.length}`)))) continue
    await this.#until('all events are received', () => this.sent.every((event) => this.received.includes(event)))
    await agent.kill()
    return { kind, after, rejoinedAfterMs }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#last?.agent.kill(), this.#serf.kill(), this.#node.close()])
  }

  #createAgent(kind: Kind): SerfAgent | HearsayAgent {
    const [port = 0, other = 0] = this.#ports
    const onLine = (line: string): void => {
      const event = EVENT_LOG_LINE[kind].exec(line)?.[1]
      if (event !== undefined) this.received.push(event)
    }
    const common = { name: NAME, port, onLine }
    if (kind === 'serf') {
      const args = [`-snapshot=${this.#snapshot}`, '-log-level=debug']
      return new SerfAgent({ ...common, program: this.#program, rpcPort: other, args })
    }
    const args = ['--snapshot', this.#snapshot, '--log-level', 'debug', '--log-format', 'json']
    return new HearsayAgent({ ...common, httpPort: other, args })
  }

  /** Sends an event and returns its Lamport time. */
  #send(event: string): number {
    this.sent.push(event)
    return this.#node.sendEvent(event).ltime
  }

  /**
   * Returns whether the snapshot contains an event. Serf flushes only on a write at least 500 ms after the last flush.
   */
  async #isPersisted(ltime: number): Promise<boolean> {
    await sleep(FLUSH_MS)
    return lastEventClock(readFileSync(this.#snapshot, 'utf8')) >= ltime
  }

  async #isConverged(agent: SerfAgent | HearsayAgent): Promise<boolean> {
    if (this.#node.member(NAME)?.status !== 'alive') return false
    const views = await Promise.all([agent.statuses(), this.#serf.statuses()])
    return views.every((view) => Object.values(view).join() === 'alive,alive,alive')
  }

  #until(label: string, condition: () => boolean): Promise<number> {
    const seen = (): unknown => ({
      sent: this.sent,
      received: this.received,
      snapshot: readFileSync(this.#snapshot, 'utf8'),
    })
    return waitUntil(label, condition, { timeoutMs: TIMEOUT_MS, seen })
  }
}

/** Returns the last event clock in a snapshot. */
function lastEventClock(snapshot: string): number {
  return Number([...snapshot.matchAll(/^event-clock: (\d+)$/gm)].at(-1)?.[1] ?? 0)
}
