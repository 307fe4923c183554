import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { SerfAgent } from '../support/serf-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** Which program a life of the member is. */
export type Kind = 'serf' | 'hearsay'

/** What came of one life. */
export interface Life {
  readonly kind: Kind
  /** Whose file it went on from. */
  readonly after: Kind | undefined
  /** From its start until both others knew it as alive, and it knew them, ms. */
  readonly backAfterMs: number
}

const NAME = 'restarted'
/** Reconnecting is up to the member: others try it now and then only, and not before they find it dead. */
const LIMIT_MS = 60_000
const FLUSH_MS = 700
const HEARD: Readonly<Record<Kind, RegExp>> = {
  serf: /Received event: user-event: (\S+)/,
  hearsay: /"event":"([^"]+)".*"user event"/,
}

/**
 * A member of a cluster of a Serf agent and a hearsay node. It is killed again and again, and started again by either
 * program, each time from the snapshot that the last life has left and from nothing else.
 */
export class SuccessiveLives {
  /** Events that the member has heard in all its lives, in order. */
  readonly heard: string[] = []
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

  /** Starts the two others. */
  static async start(program: string, snapshot: string): Promise<SuccessiveLives> {
    const node = await createNode({ name: 'hearsay', bind: '127.0.0.1:0' })
    const lives = new SuccessiveLives(program, snapshot, node, await freePorts(4))
    await lives.#serf.start(node.address)
    return lives
  }

  /** A life, killed in the end. While the member is away, and while it is there, an event is sent. */
  async live(kind: Kind): Promise<Life> {
    const after = this.#last?.kind
    if (after !== undefined) this.#send(`missed-by-${this.sent.length}`)
    const agent = this.#agentOf(kind)
    this.#last = { kind, agent }
    const started = performance.now()
    await agent.start(after === undefined ? this.#node.address : undefined)
    await waitUntil(`${kind}, after ${after}, is back`, () => this.#isWhole(agent), {
      limitMs: LIMIT_MS,
      seen: () => [this.#node.members(), agent.process.output.slice(-2000)],
    })
    const backAfterMs = performance.now() - started
    while (!(await this.#isKept(this.#send(`heard-by-${this.sent.length}`)))) continue
    await this.#until('all events are heard', () => this.sent.every((event) => this.heard.includes(event)))
    await agent.kill()
    return { kind, after, backAfterMs }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#last?.agent.kill(), this.#serf.kill(), this.#node.close()])
  }

  #agentOf(kind: Kind): SerfAgent | HearsayAgent {
    const [port = 0, other = 0] = this.#ports
    const onLine = (line: string): void => {
      const event = HEARD[kind].exec(line)?.[1]
      if (event !== undefined) this.heard.push(event)
    }
    const common = { name: NAME, port, onLine }
    if (kind === 'serf') {
      const args = [`-snapshot=${this.#snapshot}`, '-log-level=debug']
      return new SerfAgent({ ...common, program: this.#program, rpcPort: other, args })
    }
    const args = ['--snapshot', this.#snapshot, '--log-level', 'debug', '--log-format', 'json']
    return new HearsayAgent({ ...common, httpPort: other, args })
  }

  /** @returns its Lamport time */
  #send(event: string): number {
    this.sent.push(event)
    return this.#node.sendEvent(event).ltime
  }

  /** Serf writes to its file only with what comes half a second after the last time. */
  async #isKept(ltime: number): Promise<boolean> {
    await sleep(FLUSH_MS)
    return seenIn(readFileSync(this.#snapshot, 'utf8')) >= ltime
  }

  async #isWhole(agent: SerfAgent | HearsayAgent): Promise<boolean> {
    if (this.#node.member(NAME)?.status !== 'alive') return false
    const views = await Promise.all([agent.statuses(), this.#serf.statuses()])
    return views.every((view) => Object.values(view).join() === 'alive,alive,alive')
  }

  #until(what: string, isSo: () => boolean): Promise<number> {
    const seen = (): unknown => ({ sent: this.sent, heard: this.heard, snapshot: readFileSync(this.#snapshot, 'utf8') })
    return waitUntil(what, isSo, { limitMs: LIMIT_MS, seen })
  }
}

/** The last event time of a snapshot. */
function seenIn(snapshot: string): number {
  return Number([...snapshot.matchAll(/^event-clock: (\d+)$/gm)].at(-1)?.[1] ?? 0)
}
