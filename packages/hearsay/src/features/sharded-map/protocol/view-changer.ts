import type { Outages } from './history.ts'
import type { Link, Participant } from './link.ts'
import type { Recovery } from './recovery.ts'
import { readRegister, recordView } from './register-client.ts'
import type { ReplicaContext } from './replica-context.ts'
import { withIndex } from './entry.ts'
import { View } from './view.ts'
import { ViewChange } from './view-change.ts'
import { until, type Work } from './work.ts'

/** How far other members can raise the view number per tick. Without a limit, one message could use up all numbers. */
const MAX_NUMBER_STEP = 0x4000_0000

type ChangingReplica = ReplicaContext & { readonly recovery: Recovery }

/** The steps of a view change that depend on this node's memory. */
export interface ViewChangeHooks {
  /** Merges the stored copies into the table, and makes room if the table does not fit. */
  load(): Work
  onSettled(): void
}

/** Runs a member's view changes, one at a time. */
export class ViewChanger {
  change: ViewChange
  /** The remaining steps of {@link change}. The caller advances them. */
  work: Work | undefined
  /** The memory of the copies that this node will drop when the view has settled. */
  spareBytes = 0
  /** See `ReplicaContext.isOrdered`. */
  isOrdered = false
  readonly #replica: ChangingReplica
  readonly #hooks: ViewChangeHooks
  /**
   * The names of the members of this node's first view whose links have never ended. Undefined until this node has
   * collected the copies in a view.
   */
  #inEveryView: Set<string> | undefined
  /** By member name, the furthest that a view change with that member has come since its link was opened. */
  readonly #merges = new Map<string, 'collected' | 'settled'>()
  #maxNumber: number

  constructor(replica: ChangingReplica, firstNumber: number, hooks: ViewChangeHooks) {
    this.#replica = replica
    this.#hooks = hooks
    this.change = new ViewChange(firstNumber, 0)
    this.#maxNumber = firstNumber + MAX_NUMBER_STEP
  }

  /** Returns whether this node has been in a view without a member. */
  hasRunWithout(member: string): boolean {
    return this.#inEveryView?.has(member) === false
  }

  progressWith(member: string): 'collected' | 'settled' | undefined {
    return this.#merges.get(member)
  }

  onLinkClosed({ name }: Link): void {
    this.#inEveryView?.delete(name)
    this.#merges.delete(name)
  }

  onTick(): void {
    const { owner, ownership, disk, self } = this.#replica
    const promised = owner.register?.read(ownership.ring)?.promised.number ?? 0
    this.#maxNumber = Math.max(this.change.number, promised) + MAX_NUMBER_STEP
    this.followProposals()
    const hasRecovered = disk?.isWritable === true && this.change.failedOwners.some(({ id }) => id === self.id)
    if (hasRecovered) this.restart()
  }

  /** Starts a view change whose number is higher than that of a stored view, however high that is. */
  restartAfter(number: number): void {
    this.#maxNumber = Math.max(this.#maxNumber, number + MAX_NUMBER_STEP)
    this.restart(number + 1)
  }

  /**
   * Starts the next view change under a new number. If another member has proposed a higher number for the same
   * members, this node adopts that number.
   */
  restart(minNumber = 0, digest: number = this.change.digest): void {
    const floor = this.#replica.owner.register?.floor ?? 0
    this.#maxNumber = Math.max(this.#maxNumber, floor + MAX_NUMBER_STEP)
    const wanted = Math.min(Math.max(minNumber, this.#highestProposal(digest)), this.#maxNumber)
    this.change = new ViewChange(Math.max(this.change.number, floor, wanted - 1) + 1, digest)
    this.work = this.#changeView(this.change)
    this.#replica.wake()
  }

  #highestProposal(digest: number): number {
    let highest = 0
    for (const { participant } of this.#replica.links.values())
      if (participant?.digest === digest) highest = Math.max(highest, participant.number)
    return highest
  }

  /** Restarts if another member has proposed a higher number for the same members. */
  followProposals(): void {
    const { number, digest } = this.change
    if (Math.min(this.#highestProposal(digest), this.#maxNumber) > number) this.restart()
  }

  *#changeView(change: ViewChange): Work {
    const { ownership, owner, history, disk, local, primary, status, recovery } = this.#replica
    const view = yield* this.#propose(change)
    let outages = (change.outages = history.outagesIn(change.present, owner.register !== undefined))
    const isOwner = ownership.self.weight > 0
    const { register } = owner
    if (view.placement.candidates.length === 0) {
      status.onResigned()
      yield* until(() => owner.hasQuorum()) // a minority's history may be outdated
      return void (yield* recovery.report(outages))
    }
    status.onAgreed()
    yield* change.finishPhase()

    this.isOrdered = view.cluster !== 0 && (history.latest === 0 || history.cluster === view.cluster)
    outages = change.outages = yield* recovery.awaitDisks(change, view, outages)
    // Without a quorum, all members record a view before any uses it. With one, a history must first be known to be complete.
    const mayHaveKeys = isOwner || disk !== undefined
    if (register === undefined) yield* this.#record(change, view)
    else if (mayHaveKeys && !(yield* readRegister(this.#replica, change, view, register))) return
    yield* change.finishPhase()

    if (register !== undefined) yield* this.#record(change, view)
    if (!change.isReadOnly) {
      history.add(view)
      disk?.enter(view)
    }
    status.onCollecting(view, isOwner)
    local.view = view.number
    yield* this.#offerCopies(change, view, outages)
    yield* change.finishPhase()

    if (change.isReadOnly) return yield* this.#serveReads(change, view, outages)
    if (isOwner && register !== undefined && !(yield* recordView(this.#replica, change, view, register))) return
    this.#takeOver(change, view, outages)
    const awaited = yield* recovery.report(outages)
    yield* primary.restoreAll(history.cost)
    change.isRestored = true
    this.#replica.emit('progress')
    // A member that is alone does not wait for a full disk, so that it can still serve reads. If the history could not
    // be stored, the member must keep the earlier views, because their writes may not be on its disk. A member that holds
    // no shard need do neither.
    const maySettle = disk === undefined || (yield* disk.record(history, this.#replica.isAlone || !isOwner)) || !isOwner
    yield* change.finishPhase()

    if (maySettle) history.settle(view, awaited)
    if (maySettle && disk !== undefined) disk.storesMarks = false
    this.isOrdered ||= maySettle && view.cluster !== 0
    const isRecorded = disk !== undefined && maySettle && (yield* disk.record(history))
    yield* primary.dropSpareCopies()
    yield* change.finishPhase()

    if (isRecorded) disk.release(history)
    status.onSettled(change, view, isOwner)
    for (const { link } of change.participants) this.#merges.set(link.name, 'settled')
    this.spareBytes = 0
    this.#hooks.onSettled()
    this.#replica.emit('progress')
  }

  #takeOver({ participants, isReadOnly }: ViewChange, view: View, outages: Outages): void {
    const names = participants.map(({ link }) => link.name)
    this.#inEveryView ??= new Set(names)
    for (const name of names) if (!this.#merges.has(name)) this.#merges.set(name, 'collected')
    this.#replica.primary.takeOver(view, participants, outages, isReadOnly)
  }

  /**
   * Ends the change to a read-only view. If other hosts can take the keys of the failed owners, the next view follows within
   * a second, so the owners keep serving under the previous one.
   */
  *#serveReads(change: ViewChange, view: View, outages: Outages): Work {
    yield* until(() => change.failedOwners.some((member) => !this.#replica.canFailOver(member)))
    this.#takeOver(change, view, outages)
    yield* this.#replica.recovery.report(outages)
    change.isRestored = true
    this.#replica.emit('progress')
  }

  /**
   * Loads the stored copies, and stores the history with the new view. An owner whose disk fails at that abandons the view
   * change, so every owner of a recorded view has stored it.
   */
  *#record({ present, isReadOnly }: ViewChange, view: View): Work {
    const { history, disk, local, self, ownership } = this.#replica
    const storedIds = disk?.ids ?? []
    for (const shard of this.isOrdered ? local : []) {
      if (history.hasReplaced(shard, self.id, storedIds)) this.#replica.drop(shard)
      yield 1
    }
    yield* this.#hooks.load()
    if (isReadOnly) return
    if (view.hasDisks) history.add(view)
    if (disk === undefined) return
    const isElsewhere = view.placement.candidates.every(({ machine }) => machine !== self.machine)
    disk.park(this.isOrdered && isElsewhere && !this.#replica.failover.isActive && !disk.hasFailed)
    disk.storesMarks ||= this.isOrdered && history.hasInterruptedView(view, present)
    const isStored = yield* disk.record(history)
    if (isStored || ownership.self.weight === 0) return
    this.restart()
    yield 0 // that has abandoned this view change
  }

  /**
   * Proposes a view, and waits until all members have proposed the same one, and have received this node's earlier
   * writes.
   */
  *#propose(change: ViewChange): Work<View> {
    const { ownership, owner, history, disk } = this.#replica
    const { number, digest } = change
    const links = [...this.#replica.links.values()]
    yield* this.#refuseStrangers()
    // No history may name an owner whose id is on no disk. After a crash, its shards would count as lost.
    if (disk !== undefined && !disk.isWritable) yield* disk.record(history)
    // A cold start must wait for the members that are about to enter, and each of them would abandon this proposal.
    const isFutile = (): boolean =>
      ownership.hasWaitingPeer &&
      this.#replica.status.activeViews.length === 0 &&
      links.every(({ participant }) => participant?.digest !== digest)
    yield* until(() => ownership.isConfirmed && !isFutile())
    const { self } = this.#replica
    const storedIds = disk?.ids.filter((id) => id !== self.id || disk.isWritable) ?? []
    for (const link of links) link.send({ type: 'proposal', number, digest, replica: self, history, storedIds })
    const sent = links.map(({ sequence }) => sequence)
    const agrees = ({ participant, acknowledged }: Link, i: number): boolean =>
      participant?.number === number && participant.digest === digest && acknowledged >= (sent[i] as number)
    yield* until(() => ownership.isConfirmed && links.every(agrees))
    change.participants = links.map(({ participant }) => participant as Participant)
    const others = ownership.members.map(({ peer, instance, candidate: member }) => {
      const { replica } = (this.#replica.links.get(peer) as Link).participant as Participant
      return { ...member, ...replica, instance }
    })
    const theirIds = change.participants.flatMap((participant) => [participant.replica.id, ...participant.storedIds])
    change.present = new Set([self.id, ...storedIds, ...theirIds])
    for (const participant of change.participants) {
      history.merge(participant.history, self.cluster)
      yield* this.#refuseStrangers()
      yield participant.history.cost
    }
    const view = new View(change, [{ ...ownership.self, ...self, instance: owner.instance }, ...others])
    const stored = new Set([storedIds, ...change.participants.map((participant) => participant.storedIds)].flat())
    change.failedOwners = view.placement.candidates.filter(({ id, hasDisk }) => hasDisk && !stored.has(id))
    return view
  }

  /** Stops for good if a stored copy belongs to another cluster, before anything can be written to it. */
  *#refuseStrangers(): Work {
    if (this.#replica.disk?.hasStranger(this.#replica.history) !== true) return
    this.#replica.emit('foreign')
    yield* until(() => false)
  }

  *#offerCopies({ participants, isReadOnly }: ViewChange, view: View, outages: Outages): Work {
    const { local, primary, history } = this.#replica
    const { cost } = history
    const self = this.#replica.self.id
    const links = new Map(participants.map(({ link }) => [link.instance, link]))
    this.spareBytes = 0
    for (const shard of local) {
      if (!view.holdersOf(shard.id).some(({ id }) => id === self)) this.spareBytes += withIndex(0, shard.copy.bytes)
      const owner = links.get(view.placement.owner(shard.id)?.instance ?? -1)
      // A former owner aborts its pending writes if they wait for a backup that has failed, which only the new owner can
      // replace. It also does if they may wait for a failed disk. They could commit later, although no offer has them.
      const mayBeStuck = isReadOnly || this.#replica.hasDiskFailed || shard.backups.some(({ isClosed }) => isClosed)
      if (owner !== undefined && mayBeStuck) primary.demote(shard)
      if (this.isOrdered && outages.isOutdated(shard, self)) this.#replica.drop(shard)
      else owner?.send({ type: 'offer', shard: shard.id, offer: shard.copy })
      yield cost
    }
    // Send every owner the highest request number that this node has seen in each client slot. A new owner needs these
    // numbers to reject an old request that arrives late, instead of running it.
    for (const slot of local.slots()) {
      for (const { instance } of view.placement.candidates) links.get(instance)?.send({ type: 'slot', ...slot })
      yield cost
    }
  }
}
