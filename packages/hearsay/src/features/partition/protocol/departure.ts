import type { PeerId } from '../../../core/env.ts'
import type { ConfigurationAgreement } from './agreement.ts'
import type { InstanceTable } from './instance-table.ts'
import { type Configurations, type InstanceId, PARTITION_TAGS } from './messages.ts'
import type { PartitionOptions } from './options.ts'

/** How many periods a node waits for peers to respond to its poll, or for replacement nodes to join. */
export const RESPONSE_PERIODS = 2
/** A leaving voter waits at most this many periods for a new configuration to be adopted. */
const HANDOVER_PERIODS = 5

/**
 * Runs a voter's graceful leave. First, the voter proposes a configuration that contains only the running nodes. Those
 * nodes can then keep a majority without the voter. Next, the voter repeatedly announces its departure until a peer
 * confirms it.
 */
export class Departure {
  readonly #self: InstanceId
  readonly #table: InstanceTable
  readonly #agreement: ConfigurationAgreement
  readonly #options: PartitionOptions<PeerId>
  readonly #startedAt: number
  readonly #responded = new Set<PeerId>()
  /** The other instances that are leaving at the same time as this node. */
  readonly #leaving = new Set<InstanceId>()
  /** The peers that know that this node has left. */
  readonly #informed = new Set<PeerId>()
  #isConfirmed = false

  constructor(
    self: InstanceId,
    table: InstanceTable,
    agreement: ConfigurationAgreement,
    options: PartitionOptions<PeerId>,
    now: number,
  ) {
    this.#self = self
    this.#table = table
    this.#agreement = agreement
    this.#options = options
    this.#startedAt = now
  }

  /** Returns whether this node can stop announcing its departure. */
  isConfirmed(now: number): boolean {
    if (this.#isConfirmed) return true
    const voters = [...this.#agreement.voters]
    const ended = voters.filter((id) => this.#table.hasEnded(id))
    // A node that is no voter may still be the only one to know that a voter has ended.
    return ended.length === 0 || (ended.length === voters.length && this.#table.present(now).length === 0)
  }

  onResponse(peer: PeerId, { tag, from, agreed, ended }: Configurations): void {
    const left = ended.flatMap(({ instanceId, hasLeft }) => (hasLeft ? instanceId : []))
    const isLeaving = tag === PARTITION_TAGS.poll && agreed.members.includes(from) // others poll to get a vote
    if (isLeaving && this.#table.record(from) !== undefined) this.#leaving.add(from)
    this.#responded.add(peer)
    if (!left.includes(this.#self)) return
    this.#informed.add(peer)
    this.#isConfirmed ||= !left.includes(from)
  }

  /** Returns the given peers that have not confirmed the departure. */
  uninformed(peers: readonly PeerId[]): PeerId[] {
    return peers.filter((peer) => !this.#informed.has(peer))
  }

  /**
   * Runs the next step of a leaving voter's handover. The step can propose a new configuration. Returns whether the
   * handover is over.
   * @param peers - The peers that are being polled.
   */
  handOver(peers: readonly PeerId[], now: number): boolean {
    const agreement = this.#agreement
    const { expected, periodMs } = this.#options
    const periods = (now - this.#startedAt) / periodMs
    const present = this.#table.present(now).map(({ instanceId }) => instanceId)
    const remaining = agreement.agreed.members.filter((id) => !this.#table.hasEnded(id))
    const isNeeded = agreement.voters.has(this.#self) || remaining.length === 0
    if (periods >= HANDOVER_PERIODS || !isNeeded || !agreement.isMajority(new Set(present))) return true
    const running = new Set(present.filter((id) => id === this.#self || this.#table.hasRunSince(id, this.#startedAt)))
    const staying = [...running].filter((id) => id !== this.#self && !this.#leaving.has(id))
    const mayGetSuccessors = expected > 1 && 2 * staying.length <= expected
    if (periods < RESPONSE_PERIODS && (mayGetSuccessors || peers.some((peer) => !this.#responded.has(peer))))
      return false
    if (remaining.length === running.size && remaining.every((id) => running.has(id))) return true
    if (agreement.isMajority(running)) agreement.proposeUnlessVoting(running)
    return false
  }
}
