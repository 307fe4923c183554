import { parseAddress } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import {
  type Identity,
  type SavedVoters,
  type SnapshotRecords,
  snapshotRecords,
} from '../../plugin-api/snapshot-records.ts'
import type { PartitionEvent } from './partition-api.ts'
import type { VotersEvent } from './protocol/events.ts'

/**
 * Saves the voters in the node's snapshot, and after a restart tells whether they may still have a majority elsewhere.
 * Every later configuration needed a majority of the saved one, so there is none if at least half have returned.
 */
export class FormerVoters {
  readonly #context: PluginContext<PartitionEvent>
  readonly #log: SnapshotRecords['voters']
  /** The addresses that have refused a connection. */
  readonly #refused = new Set<string>()

  constructor(context: PluginContext<PartitionEvent>) {
    this.#context = context
    this.#log = context.use(snapshotRecords()).voters
  }

  /** Whether the voters of the previous run still matter. */
  get areRestored(): boolean {
    return this.#restored.length > 0
  }

  /** Saves the current voters. The former ones are kept too, until this node has had a majority. */
  save({ configurations, hasHadMajority }: VotersEvent): void {
    const { membership } = this.#context
    const identify = (peer: PeerId): Identity => [membership.nameOf(peer) ?? '', membership.addressOf(peer)]
    if (hasHadMajority) this.#log.restored = undefined
    const all = [...this.#restored, ...configurations.map((peers) => peers.map(identify))]
    const distinct = new Map(all.map((voters) => [voters.join(), voters]))
    this.#log.save?.({ self: identify(membership.self), configurations: [...distinct.values()] })
  }

  /** Returns the former voters that may be running a majority behind a partition. */
  silent(): Identity[] {
    if (!this.areRestored) return []
    const live = this.#context.node.members().filter(({ status }) => status === 'alive')
    const names = new Set(live.map(({ name }) => name))
    const addresses = new Set(live.map(({ address }) => address))
    const silent = this.#restored.flatMap((voters) => {
      const absent = voters.filter(([name, address]) => !names.has(name) && !addresses.has(address))
      // A voter that has exited counts here, because it may have passed its vote on before.
      return 2 * absent.length > voters.length ? absent.filter(([, address]) => !this.#refused.has(address)) : []
    })
    return [...new Map(silent)]
  }

  /**
   * Checks whether a former voter's process has exited. Only voters on this host are checked, because a refused
   * connection to another host does not prove an exit.
   */
  async check([name, address]: Identity): Promise<void> {
    const { membership } = this.#context
    const { host, port } = parseAddress(address)
    const [peer] = await membership.resolve(host, port)
    if (peer === undefined || !membership.isSameHost(membership.self, peer)) return
    membership.liveness.probe({ name, peer }, () => this.#refused.add(address))
  }

  /** Empty if both the name and the address change with a restart, because no returning voter would be recognized. */
  get #restored(): SavedVoters['configurations'] {
    const { node, membership } = this.#context
    if (this.#log.restored === undefined) return []
    const { self, configurations } = this.#log.restored
    return self[0] === node.name || self[1] === membership.addressOf(membership.self) ? configurations : []
  }
}
