import type { PeerId } from '../../core/env.ts'
import type { Event } from '../../core/event.ts'
import type { MembershipEvent } from '../../core/ports.ts'
import type { Heartbeats } from '../../protocols/detection/phi/heartbeats/heartbeats.ts'
import type { AccrualEvent } from '../../protocols/detection/phi/heartbeats/events.ts'
import type { DetectionFact } from '../../protocols/membership/swim/detection-facts.ts'
import { isHost } from '../discovery/parse-seed.ts'
import type { Seed } from '../discovery/seed-source.ts'
import { HearsayError } from '../errors.ts'
import type { PinnedPeers } from '../pinned-peers.ts'
import type { NodeQueries } from '../queries/node-queries.ts'
import type { QueryOptions } from '../queries/query-api.ts'
import type { RunningQuery } from '../queries/running-query.ts'
import type { OPINION, Self, SURVEY, VIEW } from './answers.ts'
import type { MemberHistory } from './chronicle-api.ts'

/** Whether a seed can be found, and whether it is in the cluster. */
export interface SeedState {
  /** "host:port", as it was given. */
  readonly seed: string
  /** How many addresses there are behind it; this node's own counts. */
  readonly addresses: number
  /** Whether any of them is this node or a member that is there. */
  readonly isMember: boolean
}

/** What a node needs to look into itself. */
export interface DiagnosisParts extends Self {
  readonly queries: NodeQueries
  readonly pinned: PinnedPeers
  /** Undefined if it sends and hears none. */
  readonly heartbeats: Heartbeats | undefined
}

/** What a node can say about how it came to its beliefs, and what others believe. Commands and agents ask it. */
export class Diagnosis {
  readonly #parts: DiagnosisParts

  /** @internal */
  constructor(parts: DiagnosisParts) {
    this.#parts = parts
  }

  /** Milliseconds since 1970, by the node's clock. */
  get now(): number {
    return this.#parts.runtime.wallClock()
  }

  /** Whether the others can be asked: a bare memberlist cluster has no questions. */
  get canAsk(): boolean {
    return this.#parts.options.dialect === 'serf'
  }

  /** Members of whom the node remembers something. */
  get remembered(): readonly string[] {
    return this.#parts.chronicle.names
  }

  /** What the node remembers of a member; nothing if it does not know it. */
  history(name: string): MemberHistory {
    return this.#parts.chronicle.of(name)
  }

  /**
   * Asks other nodes of hearsay, and this one, what no application is asked. Serf's agents have the question and say nothing.
   * @throws HearsayError ERR_UNSUPPORTED in the bare memberlist dialect, ERR_CLOSED
   */
  ask(what: typeof SURVEY | typeof VIEW | typeof OPINION, payload: Uint8Array, options: QueryOptions): RunningQuery {
    const { queries, node } = this.#parts
    if (this.canAsk) return queries.askAny(what, payload, options)
    const advice = 'only Serf’s dialect has queries'
    throw new HearsayError('ERR_UNSUPPORTED', `${node.name} cannot ask the others: ${advice}`)
  }

  /** Looks the node's seeds up, as it does itself now and then. */
  seeds(): Promise<readonly SeedState[]> {
    const { runtime, options, node } = this.#parts
    const there = new Set(
      node
        .members()
        .filter(({ status }) => status === 'alive' || status === 'suspect')
        .map(({ address }) => address),
    )
    return Promise.all(
      options.seeds.map(async (seed) => {
        const peers = await this.#peersOf(seed)
        const isMember = peers.some((peer) => there.has(runtime.book.describe(peer)))
        return { seed: isHost(seed) ? `${seed.host}:${seed.port}` : seed.text, addresses: peers.length, isMember }
      }),
    )
  }

  async #peersOf(seed: Seed): Promise<readonly PeerId[]> {
    const { runtime } = this.#parts
    const hosts = isHost(seed) ? [seed] : await seed.find().catch(() => [])
    const found = hosts.map(({ host, port }) => runtime.resolve(host, port).catch(() => [] as readonly PeerId[]))
    return (await Promise.all(found)).flat()
  }

  /** @internal why members are suspected */
  onDetection(fact: DetectionFact): void {
    this.#parts.chronicle.onDetection(fact)
    if (fact.type === 'probe-failed') this.#sample()
  }

  /** @internal a fact of the stack that users are not told */
  onFact(event: Event): void {
    const fact = event as MembershipEvent | AccrualEvent
    if (fact.type === 'probed') {
      this.#parts.chronicle.onProbed(fact)
      this.#sample()
    } else if (fact.type === 'accrual-suspect') {
      const name = this.#parts.pinned.names().get(fact.peer)
      if (name !== undefined) this.#parts.chronicle.onSilence(name, fact.phi, fact.threshold)
    }
  }

  /** Each probe is the beat of the curves: they need no timer of their own. */
  #sample(): void {
    const { heartbeats, pinned, chronicle } = this.#parts
    if (heartbeats === undefined) return
    const names = pinned.names()
    for (const peer of heartbeats.watched()) {
      const name = names.get(peer)
      if (name !== undefined) chronicle.onPhi(name, heartbeats.phi(peer) ?? 0)
    }
  }
}
