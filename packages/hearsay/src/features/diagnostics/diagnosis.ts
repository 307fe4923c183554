import { badOption, checkString, copyPayload, HearsayError } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { machineAt } from '../../core/machine.ts'
import type { SeedSource } from '../../host/seed-source.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { type QueryEngine, type QueryOptions, type RunningQuery, validateQueryOptions } from '../serf/index.ts'
import type { MemberHistory } from './history-api.ts'
import type { JoinRefusals } from './join-refusals.ts'
import type { MemberHistoryLog } from './member-history-log.ts'
import { OPINION, SURVEY, VIEW } from './responders.ts'

/** The state of a seed: whether its name resolves, and whether it is in the cluster. */
export interface SeedState {
  /** The seed as configured: `host:port` or a discovery source. */
  readonly seed: string
  /** The number of addresses that the seed resolves to. This node's own address is counted if it is among them. */
  readonly addresses: number
  /**
   * Whether the seed resolves to the address of a live member, including this node, or to the host of another one. A
   * reload moves a server's workers to other ports. Loopback addresses must match in full.
   */
  readonly isMember: boolean
}

/**
 * The diagnostics that the `hearsay why` and `hearsay doctor` commands use. Available as `node.diagnosis`.
 *
 * @example
 * const { entries } = node.diagnosis.history('web-3')
 */
export class Diagnosis {
  readonly #context: PluginContext
  readonly #queries: QueryEngine
  readonly #history: MemberHistoryLog
  readonly #refusals: JoinRefusals

  /** @internal */
  constructor(context: PluginContext, queries: QueryEngine, history: MemberHistoryLog, refusals: JoinRefusals) {
    this.#context = context
    this.#queries = queries
    this.#history = history
    this.#refusals = refusals
  }

  /** The node's current time, in milliseconds since the Unix epoch. */
  get now(): number {
    return this.#context.host.wallClock()
  }

  /** Whether {@link ask} is available. It requires the `serf` dialect. */
  get canAsk(): boolean {
    return this.#context.settings.dialect === 'serf'
  }

  /**
   * The names of the live members that have refused to admit this node. A member counts as refusing if its member table
   * still lacks this node after two state exchanges.
   */
  get refusedBy(): readonly string[] {
    return this.#refusals.members
  }

  /** The names of the members for which this node has recorded a history. */
  get knownMembers(): readonly string[] {
    return this.#history.names
  }

  /**
   * Returns this node's history of a member. The history of an unknown member is empty.
   *
   * @example
   * for (const { at, type } of node.diagnosis.history('web-3').entries) console.log(new Date(at), type)
   */
  history(name: string): MemberHistory {
    return this.#history.get(checkString('a member name', name))
  }

  /**
   * Sends a built-in diagnostic query to all hearsay nodes, including this one. Applications do not see the query. Serf
   * agents receive it but do not respond.
   *
   * @returns An async iterator of responses with JSON payloads.
   * @throws {HearsayError} `ERR_UNSUPPORTED` if the node's dialect is not `serf`; `ERR_CLOSED`.
   * @example
   * for await (const { from } of node.diagnosis.ask('_hearsay_survey', new Uint8Array(), { ack: false })) console.log(from)
   */
  ask(query: typeof SURVEY | typeof VIEW | typeof OPINION, payload: Uint8Array, options: QueryOptions): RunningQuery {
    const { node } = this.#context
    this.#context.assertOpen()
    if (![SURVEY, VIEW, OPINION].includes(query)) throw badOption(`the query must be ${SURVEY}, ${VIEW} or ${OPINION}`)
    validateQueryOptions(query, options)
    if (this.canAsk) return this.#queries.sendUnchecked(query, copyPayload(payload), options)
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
    const { membership, node } = this.#context
    const live = node.members().filter(({ status }) => status === 'alive' || status === 'suspect')
    const addresses = new Set(live.map(({ address }) => address))
    const hosts = new Set(live.flatMap(({ host, self }) => (self || machineAt(host) === 'localhost' ? [] : host)))
    const isLive = (peer: PeerId): boolean =>
      addresses.has(membership.addressOf(peer)) || hosts.has(membership.hostOf(peer))
    return Promise.all(
      membership.seeds.map(async (seed) => {
        const peers = await this.#resolveSeed(seed)
        return { seed: seed.text, addresses: peers.length, isMember: peers.some(isLive) }
      }),
    )
  }

  async #resolveSeed(seed: SeedSource): Promise<readonly PeerId[]> {
    const { membership } = this.#context
    const hosts = await seed.find().catch(() => [])
    const found = hosts.map(({ host, port }) => membership.resolve(host, port).catch(() => [] as readonly PeerId[]))
    return (await Promise.all(found)).flat()
  }
}
