import type { ViewRecord } from '../../../core/ports.ts'
import { lostIn, type Outage } from './history.ts'
import type { ReplicaContext } from './replica-context.ts'
import type { ViewMember } from './view.ts'

type ReportingReplica = Pick<ReplicaContext, 'env' | 'ownership' | 'owner' | 'change'>

/** Emits one `loss` event for each loss, although several view changes can each find a part of it. */
export class LossReports {
  readonly #replica: ReportingReplica
  /** The members that were lost in the last view for which this node has reported its losses. */
  #reported: readonly ViewMember[] = []
  /** The number of that view, or 0. See also {@link onWaiting}. */
  #reportedIn = 0
  /** This node has reported a loss that includes whatever the views up to this number have lost. */
  #coveredThrough = 0

  constructor(replica: ReportingReplica) {
    this.#replica = replica
  }

  /** Records that a reported loss includes whatever the views up to a number have lost. */
  cover(view: number): void {
    this.#coveredThrough = Math.max(this.#coveredThrough, view)
  }

  /** Call it while this node waits for a quorum. It then counts as away, even if it has never been in a view. */
  onWaiting(): void {
    const { register } = this.#replica.owner
    if (register === undefined || register.floor === 0) return
    this.#reportedIn ||= register.read(this.#recordName)?.accepted.number ?? 1
  }

  /**
   * Reports a new loss, or one that the others have had while this node was away. The voters keep the latest loss, with
   * the number of the last view that has lost keys as its digest.
   * @param outages - The outages in which the last copies of some shard are gone for good.
   */
  onViewChange(outages: readonly Outage[]): void {
    const { owner, change } = this.#replica
    const { register } = owner
    const ring = this.#recordName
    const uncovered = outages.filter(({ view }) => view.number > this.#coveredThrough)
    const lost = uncovered.flatMap(lostIn)
    const latest = register?.read(ring)
    if (lost.some(({ id }) => !this.#reported.some((one) => one.id === id))) {
      const ballot = { number: change.number, digest: Math.max(...uncovered.map(({ view }) => view.number)) }
      const members = lost.map(({ name, machine }) => ({ name, machine, hasDisk: false, hasExited: true }))
      register?.write({ ring, promised: ballot, accepted: ballot, members })
      this.#emit(lost)
    } else if (latest !== undefined && this.#hasMissed(latest)) this.#emit(latest.members)
    // With a quorum, the loss of all owners of a view makes every older copy outdated.
    for (const { view, lost: ids } of register === undefined ? [] : outages)
      if (view.placement.candidates.every(({ id }) => ids.has(id))) this.cover(view.number)
    this.#reported = lost
    this.#reportedIn = change.number
  }

  /** Reports that an operator has given up all members of a view. The takeover includes the losses of earlier views. */
  onTakeover(view: number, members: readonly { readonly name: string }[]): void {
    if (view > this.#coveredThrough) this.#emit(members)
    this.cover(view)
  }

  /** Forgets all reports. The view numbers of another cluster say nothing about them. */
  clear(): void {
    this.#reported = []
    this.#reportedIn = this.#coveredThrough = 0
  }

  get #recordName(): string {
    return `loss of ${this.#replica.ownership.ring}`
  }

  /** The others record a loss again if the view change in which this node has reported it does not finish. */
  #hasMissed({ accepted: { number, digest: lostView }, members }: ViewRecord): boolean {
    const wasAway = this.#reportedIn > 0 && number > this.#reportedIn
    const isReported = members.every(({ machine }) => this.#reported.some((one) => one.machine === machine))
    return wasAway && lostView > this.#coveredThrough && !(isReported && lostView < this.#reportedIn)
  }

  #emit(gone: readonly { readonly name: string }[]): void {
    const { env, ownership } = this.#replica
    env.emit({ type: 'loss', ring: ownership.ring, members: [...new Set(gone.map(({ name }) => name))] })
  }
}
