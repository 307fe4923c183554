import type { PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { MembershipEvent } from '../../core/ports.ts'
import type { Heartbeats } from '../../protocols/detection/phi/heartbeats/heartbeats.ts'
import type { AccrualEvent } from '../../protocols/detection/phi/heartbeats/events.ts'
import type { DetectionEvent } from '../../protocols/membership/swim/detection-events.ts'
import { isHost } from '../discovery/parse-seed.ts'
import type { Seed } from '../discovery/seed-source.ts'
import { HearsayError } from '../errors.ts'
import type { PinnedPeers } from '../pinned-peers.ts'
import type { NodeQueries } from '../queries/node-queries.ts'
import type { QueryOptions } from '../queries/query-api.ts'
import type { RunningQuery } from '../queries/running-query.ts'
import type { OPINION, DiagnosticContext, SURVEY, VIEW } from './responders.ts'
import type { MemberHistory } from './history-api.ts'

/** Whether a seed resolves and is in the cluster. */
export interface SeedState {
  /** The seed as configured: `host:port` or a discovery source. */
  readonly seed: string
  /** The number of addresses that the seed resolves to, including this node's own. */
  readonly addresses: number
  /** Whether any of those addresses belongs to a live member, including this node. */
  readonly isMember: boolean
}

/** The components of a node that diagnostics depend on. */
export interface DiagnosisParts extends DiagnosticContext {
  readonly queries: NodeQueries
  readonly pinned: PinnedPeers
  /** Undefined without the `accrual` option. */
  readonly heartbeats: Heartbeats | undefined
}

/**
 * Diagnostics behind the `hearsay why` and `hearsay doctor` commands. Available as `node.diagnosis`.
 *
 * @example
 * const { entries } = node.diagnosis.history('web-3')
 */
export class Diagnosis {
  readonly #parts: DiagnosisParts

  /** @internal */
  constructor(parts: DiagnosisParts) {
    this.#parts = parts
  }

  /** The node's current time, in milliseconds since the Unix epoch. */
  get now(): number {
    return this.#parts.runtime.wallClock()
  }

  /** Whether {@link ask} is available. It requires the `serf` dialect. */
  get canAsk(): boolean {
    return this.#parts.options.dialect === 'serf'
  }

  /** The names of the members that have a history on this node. */
  get knownMembers(): readonly string[] {
    return this.#parts.history.names
  }

  /**
   * Returns this node's history of a member. The history of an unknown member is empty.
   *
   * @example
   * for (const { at, type } of node.diagnosis.history('web-3').entries) console.log(new Date(at), type)
   */
  history(name: string): MemberHistory {
    return this.#parts.history.get(name)
  }

  /**
   * Sends a built-in diagnostic query to all hearsay nodes, including this one. It is not emitted to applications. Serf
   * agents receive it but do not respond.
   *
   * @returns An async iterator of responses with JSON payloads.
   * @throws {HearsayError} `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_CLOSED`.
   * @example
   * for await (const { from } of node.diagnosis.ask('_hearsay_survey', new Uint8Array(), { ack: false })) console.log(from)
   */
  ask(query: typeof SURVEY | typeof VIEW | typeof OPINION, payload: Uint8Array, options: QueryOptions): RunningQuery {
    const { queries, node } = this.#parts
    if (this.canAsk) return queries.sendUnchecked(query, payload, options)
    const advice = 'queries require the serf dialect'
    throw new HearsayError('ERR_UNSUPPORTED', `${node.name} cannot query other members: ${advice}`)
  }

  /**
   * Resolves each configured seed and reports whether it is in the cluster.
   *
   * @example
   * const unjoined = (await node.diagnosis.seeds()).filter((seed) => !seed.isMember)
   */
  seeds(): Promise<readonly SeedState[]> {
    const { runtime, options, node } = this.#parts
    const liveAddresses = new Set(
      node
        .members()
        .filter(({ status }) => status === 'alive' || status === 'suspect')
        .map(({ address }) => address),
    )
    return Promise.all(
      options.seeds.map(async (seed) => {
        const peers = await this.#resolveSeed(seed)
        const isMember = peers.some((peer) => liveAddresses.has(runtime.book.describe(peer)))
        return { seed: isHost(seed) ? `${seed.host}:${seed.port}` : seed.text, addresses: peers.length, isMember }
      }),
    )
  }

  async #resolveSeed(seed: Seed): Promise<readonly PeerId[]> {
    const { runtime } = this.#parts
    const hosts = isHost(seed) ? [seed] : await seed.find().catch(() => [])
    const found = hosts.map(({ host, port }) => runtime.resolve(host, port).catch(() => [] as readonly PeerId[]))
    return (await Promise.all(found)).flat()
  }

  /** @internal Records a failure detector event. */
  onDetection(detail: DetectionEvent): void {
    this.#parts.history.onDetection(detail)
    if (detail.type === 'probe-failed') this.#sample()
  }

  /** @internal Records a layer event that has no public counterpart. */
  onLayerEvent(event: LayerEvent): void {
    const detail = event as MembershipEvent | AccrualEvent
    if (detail.type === 'probed') {
      this.#parts.history.onProbed(detail)
      this.#sample()
    } else if (detail.type === 'accrual-suspect') {
      const name = this.#parts.pinned.names().get(detail.peer)
      if (name !== undefined) this.#parts.history.onSilence(name, detail.phi, detail.threshold)
    }
  }

  /** Samples phi on each probe, which avoids a separate timer. */
  #sample(): void {
    const { heartbeats, pinned, history } = this.#parts
    if (heartbeats === undefined) return
    const names = pinned.names()
    for (const peer of heartbeats.watched()) {
      const name = names.get(peer)
      if (name !== undefined) history.onPhi(name, heartbeats.phi(peer) ?? 0)
    }
  }
}
