import type { PeerId } from '../../../core/env.ts'
import type { ConfigurationAgreement } from './agreement.ts'
import { RESPONSE_PERIODS } from './departure.ts'
import type { InstanceTable } from './instance-table.ts'
import type { InstanceId } from './messages.ts'

/**
 * Gets a vote for a node that has none. The node polls all peers, and proposes those that respond. A voter that has
 * crashed therefore loses its vote in the same step, and the cluster can then survive the next crash.
 */
export class Arrival {
  readonly #self: InstanceId
  readonly #table: InstanceTable
  readonly #agreement: ConfigurationAgreement
  readonly #responseMs: number
  readonly #startedAt: number

  constructor(
    self: InstanceId,
    table: InstanceTable,
    agreement: ConfigurationAgreement,
    periodMs: number,
    now: number,
  ) {
    this.#self = self
    this.#table = table
    this.#agreement = agreement
    this.#responseMs = RESPONSE_PERIODS * periodMs
    this.#startedAt = now
  }

  /**
   * Returns the instances to propose, or undefined while this node waits for responses.
   * @param live - The peers that the failure detector lists as live. A voter among them keeps its vote.
   */
  running(live: readonly PeerId[], now: number): Set<InstanceId> | undefined {
    const since = Math.max(this.#startedAt, now - this.#responseMs)
    const present = this.#table.present(now)
    const running = present.filter(({ instanceId: id }) => id === this.#self || this.#table.hasRunSince(id, since))
    const silent = new Set([...live, ...present.map(({ peer }) => peer)])
    for (const { peer } of running) silent.delete(peer)
    const { voters } = this.#agreement
    const isWaiting =
      since === this.#startedAt
        ? silent.size > 0
        : present.some(({ instanceId, peer }) => silent.has(peer) && voters.has(instanceId) && live.includes(peer))
    return isWaiting ? undefined : new Set(running.map(({ instanceId }) => instanceId))
  }
}
