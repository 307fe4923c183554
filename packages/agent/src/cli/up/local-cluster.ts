import { EventEmitter } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from 'hearsay-common'
import { removeStaleTokenFiles } from '../../access/token-files.ts'
import type { EventLine } from '../../index.ts'
import { accessFromEnvironment } from '../agent-connection.ts'
import { LocalAgent } from './local-agent.ts'
import { allSeeAllAlive, memberState, agentsSeeingFailure } from './member-state.ts'
import type { MemberLine, UpEvent, UpLine } from './up-line.ts'

/** Options for a {@link LocalCluster}. */
export interface LocalClusterOptions {
  readonly nodes: number
  /** Arguments passed to every `hearsay agent`. */
  readonly args: readonly string[]
  /** Returns further arguments for one agent. */
  readonly argsOf?: ((name: string) => readonly string[]) | undefined
  /** The cluster key in base64. Default: no encryption. */
  readonly key?: string | undefined
}

const POLL_INTERVAL_MS = 200
const ZONES = ['a', 'b', 'c']
/** A user event sent by `hearsay up`. */
interface SentEvent {
  readonly id: string
  readonly at: number
}

/** Runs several agents on the loopback interface and tracks their views of each other. Emits each event as a `line`. */
export class LocalCluster extends EventEmitter<{ line: [line: UpLine] }> implements AsyncDisposable {
  readonly agents: readonly LocalAgent[]
  readonly #startedAt = performance.now()
  readonly #killedAt = new Map<string, number>()
  readonly #stop = new AbortController()
  #lastEvent: SentEvent | undefined
  #eventCount = 0
  #isConverged = false
  #divergedAt = performance.now()

  constructor({ nodes, args, argsOf, key }: LocalClusterOptions) {
    super()
    const listener = {
      onEvent: (agent: LocalAgent, event: EventLine) => this.#onEvent(agent, event),
      onExit: (agent: LocalAgent) => this.#onExit(agent),
    }
    this.agents = Array.from({ length: nodes }, (_, i) => {
      const zone = ZONES[i % ZONES.length] as string
      const tags = ['--tag', `zone=${zone}`, '--zone', zone]
      return new LocalAgent(`n${i + 1}`, [...args, ...tags, ...(argsOf?.(`n${i + 1}`) ?? [])], listener, key)
    })
  }

  /** Whether every agent sees all agents as alive. */
  get isConverged(): boolean {
    return this.#isConverged
  }

  /**
   * Starts the first agent. Then starts the other agents, which join the first. @throws {Error} If an agent fails to
   * start.
   */
  async start(): Promise<void> {
    const [first, ...others] = this.agents as [LocalAgent, ...LocalAgent[]]
    await this.#startAgent(first, [])
    void this.#poll()
    await Promise.all(others.map((agent) => this.#startAgent(agent, [first.address])))
  }

  /** Kills an agent, to simulate a crash. */
  async kill(agent: LocalAgent, { staysDown = false }: { staysDown?: boolean } = {}): Promise<void> {
    agent.staysDown = staysDown
    if (agent.state === 'down') return
    this.emitLine({ type: 'agent-killed', name: agent.name })
    await agent.kill()
  }

  pause(agent: LocalAgent): void {
    agent.pause()
    if (agent.state === 'paused') this.emitLine({ type: 'agent-paused', name: agent.name })
  }

  resume(agent: LocalAgent): void {
    const isPaused = agent.state === 'paused'
    agent.resume()
    if (!isPaused) return
    this.#divergedAt = performance.now() // the time that the user has waited is not the cluster's
    this.emitLine({ type: 'agent-resumed', name: agent.name })
  }

  /** Kills an agent if it is running, and starts it again at the same address. */
  async restart(agent: LocalAgent): Promise<void> {
    await this.kill(agent)
    this.#divergedAt = performance.now()
    const seeds = this.agents.filter((other) => other !== agent && other.state === 'running')
    await this.#startAgent(
      agent,
      seeds.slice(0, 3).map((seed) => seed.address),
    )
  }

  /** Sends a user event from an agent. Emits a line of output for each agent that receives it. */
  async sendEvent(agent: LocalAgent): Promise<void> {
    if (agent.state !== 'running') return
    const id = `up-${++this.#eventCount}`
    this.#lastEvent = { id, at: Date.now() }
    this.emitLine({ type: 'event-sent', id, by: agent.name })
    await agent.sendEvent(id, 'hello').catch((error: unknown) => this.reportProblem(`event ${id} was not sent`, error))
  }

  /** Emits a `problem` line. */
  reportProblem(context: string, error: unknown): void {
    this.emitLine({
      type: 'problem',
      message: `${context}: ${errorMessage(error)}`,
    })
  }

  /** Polls until the condition is true. Rejects if the signal aborts. */
  async until(condition: () => boolean, signal: AbortSignal): Promise<void> {
    while (!condition()) await sleep(POLL_INTERVAL_MS / 2, undefined, { signal })
  }

  /** Emits a `state` line with the state of every member. */
  emitState(): void {
    this.emitLine({ type: 'state', members: this.state() })
  }

  /** Returns the state of every member. Each member's status is decided by a vote of the other agents. */
  state(): MemberLine[] {
    return this.agents.map((agent) => ({
      name: agent.name,
      address: agent.address,
      http: agent.http,
      pid: agent.state === 'down' ? null : (agent.pid ?? null),
      process: agent.state,
      ...memberState(agent.name, this.agents),
      incarnation: agent.stats?.incarnation ?? null,
      health: agent.stats?.health ?? null,
      tags: agent.members.find((member) => member.self)?.tags ?? {},
      packetsSentPerSecond: agent.rates.sent,
      packetsReceivedPerSecond: agent.rates.received,
    }))
  }

  /** Kills all agents. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.agents.map((agent) => agent.kill()))
    await removeStaleTokenFiles(accessFromEnvironment().tokenDir)
    this.emitLine({ type: 'ended', afterMs: Math.round(performance.now() - this.#startedAt) })
  }

  /** Starts an agent. Does nothing once disposal has begun, because the new process would never be killed. */
  async #startAgent(agent: LocalAgent, seeds: readonly string[]): Promise<void> {
    if (this.#stop.signal.aborted) return
    this.#killedAt.delete(agent.name) // from now on, reports refer to the new instance
    await agent.start(seeds)
    const { name, pid = 0, address, http, dns } = agent
    this.emitLine({ type: 'agent-started', name, pid, address, http, dns })
  }

  /** Polls all agents until the cluster is disposed. Emits a line when the cluster converges or detects a failure. */
  async #poll(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await Promise.all(this.agents.map((agent) => agent.refresh()))
      this.#checkConvergence()
      this.#checkFailures()
      await sleep(POLL_INTERVAL_MS, undefined, { signal: this.#stop.signal }).catch(() => {})
    }
  }

  #checkConvergence(): void {
    const isConverged = allSeeAllAlive(this.agents)
    if (isConverged === this.#isConverged) return
    this.#isConverged = isConverged
    if (!isConverged) this.#divergedAt = performance.now()
    else {
      const afterMs = Math.round(performance.now() - this.#divergedAt)
      this.emitLine({ type: 'all-alive', members: this.agents.length, afterMs })
    }
  }

  #checkFailures(): void {
    for (const [name, at] of this.#killedAt) {
      const survivors = this.agents.filter((agent) => agent.name !== name && agent.state === 'running')
      const by = agentsSeeingFailure(name, this.agents)
      if (by.length < survivors.length || by.length === 0) continue
      this.#killedAt.delete(name)
      const afterMs = Math.round(performance.now() - at)
      this.emitLine({ type: 'failed-everywhere', name, by: by.map((agent) => agent.name), afterMs })
    }
  }

  #onEvent(agent: LocalAgent, event: EventLine): void {
    if (event.type === 'event') {
      if (event.event.name !== this.#lastEvent?.id) return
      const afterMs = Math.max(0, Math.round(event.at - this.#lastEvent.at))
      this.emitLine({ type: 'event-arrived', id: this.#lastEvent.id, by: agent.name, afterMs })
    } else if ('member' in event) {
      this.emitLine({ type: 'member-event', by: agent.name, event: event.type, member: event.member.name })
    }
  }

  #onExit(agent: LocalAgent): void {
    if (this.#stop.signal.aborted) return
    this.#killedAt.set(agent.name, performance.now())
    this.emitLine({ type: 'agent-exited', name: agent.name })
  }

  /** Adds the common fields to an event, and emits it. */
  emitLine(event: UpEvent): void {
    this.emit('line', { schema: 1, at: Date.now(), ...event })
  }
}
