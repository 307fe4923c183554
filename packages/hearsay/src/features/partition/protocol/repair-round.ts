import type { PeerId } from '../../../core/env.ts'
import type { RepairEvent } from './events.ts'
import type { InstanceTable } from './instance-table.ts'
import type { DataState, RepairProgress } from './messages.ts'
import type { PartitionOptions } from './options.ts'
import { MAX_COUNTER } from './validate.ts'

/** The time that the data layer gets to find its replicas after a partition heals, in periods. */
const DISCOVERY_PERIODS = 2

/**
 * Tracks this node's data repair after a partition. Repair starts only when all nodes see each other as members again.
 * If it started earlier, a node would compare data only with its own side of the partition.
 */
export class RepairRound {
  readonly #table: InstanceTable
  readonly #isMember: (peer: PeerId) => boolean
  readonly #options: PartitionOptions
  #number = 0
  /** When this round's data repair started. Undefined if it has not started yet. */
  #startedAt: number | undefined = Number.NEGATIVE_INFINITY
  #endsAt = Number.NEGATIVE_INFINITY

  /** @param isMember - Returns whether a peer is in this node's member list. */
  constructor(table: InstanceTable, isMember: (peer: PeerId) => boolean, options: PartitionOptions) {
    this.#table = table
    this.#isMember = isMember
    this.#options = options
  }

  get number(): number {
    return this.#number
  }

  /**
   * Returns the repair state to publish. The repair counts as unfinished while some peers may be undiscovered or
   * unreachable.
   */
  state(progress: RepairProgress, now: number): DataState {
    const isConnected = this.#table.present(now).every(({ peer }) => this.#isMember(peer))
    const hasDiscovered = now - (this.#startedAt ?? now) >= DISCOVERY_PERIODS * this.#options.periodMs
    const hasLostPeer = this.#table.missing(now).some(({ data }) => data.round === this.#number)
    const unknown = isConnected && hasDiscovered && !hasLostPeer ? 0 : 1
    return { ...progress, round: this.#number, isConnected, unrepaired: progress.unrepaired + unknown }
  }

  /**
   * Starts a repair round if a member has returned. Otherwise, joins any round that another node has started. Returns
   * an event if the data layer needs to act.
   */
  step(hasReturned: boolean, progress: RepairProgress, now: number): RepairEvent | undefined {
    const present = this.#table.present(now)
    const latest = Math.max(this.#number, ...[...present, ...this.#table.missing(now)].map(({ data }) => data.round))
    if (hasReturned || latest > this.#number) {
      this.#number = Math.min(hasReturned ? latest + 1 : latest, MAX_COUNTER - 1)
      this.#startedAt = undefined
      this.#endsAt = now + this.#options.healingTimeoutMs
    }
    if (now >= this.#endsAt) return undefined
    if (this.#startedAt !== undefined)
      return progress.unrepaired + progress.unverified > 0 ? { type: 'repair', isNewRound: false } : undefined
    if (present.some(({ data }) => !(data.round >= this.#number && data.isConnected))) return undefined
    this.#startedAt = now
    return { type: 'repair', isNewRound: true }
  }
}
