import type { SilentMember } from '../../node/liveness.ts'
import type { ProtocolPeers } from '../../node/plugin.ts'
import type { Context } from '../../plugin-api/context.ts'
import { GIVE_UP_MS } from './protocol/attendance.ts'
import { isDiskless } from './protocol/machine-records.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { type Machine, STORAGES } from './protocol/roster.ts'

/** Finds the seeds and members that may belong to a cluster of which this node has not heard. */
export class Unheard {
  readonly #context: Context
  readonly #layer: QuorumLayer
  readonly #peers: ProtocolPeers
  /** By the host's `now()`. */
  readonly #startedAt: number

  constructor(context: Context, layer: QuorumLayer, peers: ProtocolPeers) {
    this.#context = context
    this.#layer = layer
    this.#peers = peers
    this.#startedAt = context.host.now()
  }

  /**
   * Whether this node asks the others to found no cluster. Their lookups may already omit a seed that hangs. It asks for
   * only a minute, because their `join` may differ on purpose.
   */
  get awaitsSeeds(): boolean {
    return !this.#hasWaited && this.#context.membership.seeding.unanswered(false).length > 0
  }

  /** The names of the members that ask this node to found no cluster. After its own first minute, it no longer listens. */
  get vetoers(): string[] {
    if (this.#hasWaited) return []
    return this.#layer.peers.known.flatMap(({ status }) => (status.awaitsSeeds ? status.machine.name : []))
  }

  /** Returns their names and addresses. @param own - The machine of this node. */
  list(own: Machine): string[] {
    const { membership } = this.#context
    const silent = this.#silent
    const seeds = new Set(membership.seeding.addresses)
    const isDecisive = ({ peer }: SilentMember): boolean =>
      silent.length > this.#peers.neighbors.length || seeds.has(membership.addressOf(peer))
    return [
      ...membership.seeding.unanswered(own.storage !== STORAGES.memory),
      ...this.#peers.incompatible,
      ...silent.filter(isDecisive).map(({ name }) => name),
    ]
  }

  /**
   * Returns whether the live machines have replaced the unheard ones: they have no disks, have waited as long as for any
   * silent machine, and are more. A platform keeps listing the containers of a dead host, so those never answer.
   * @param hasClaim - Whether the record shows that the silent ones no longer serve. Their number then does not matter.
   */
  areReplaced(own: Machine, hasClaim: boolean): boolean {
    const { membership } = this.#context
    const { processes, serving } = this.#layer.attendance
    const seeds = membership.seeding.silent()
    const mayBeRunning = seeds === undefined || this.#peers.incompatible.length > 0
    const areDiskless = [own, ...processes.map(({ machine }) => machine)].every(isDiskless)
    if (!this.#hasWaited || mayBeRunning || !areDiskless) return false
    const silent = new Set([...seeds, ...this.#silent.map(({ peer }) => membership.addressOf(peer))])
    return hasClaim || serving.size > silent.size
  }

  get #hasWaited(): boolean {
    return this.#context.host.now() - this.#startedAt >= GIVE_UP_MS.diskless
  }

  /** The silent members that have not left, and whose exit no member has proven. */
  get #silent(): SilentMember[] {
    const { liveness, serf } = this.#context.membership
    const { holders } = this.#layer.ledger
    return liveness.silent.filter(({ name, instance }) => !holders.hasExited(instance) && !serf.layer.hasLeft(name))
  }
}
