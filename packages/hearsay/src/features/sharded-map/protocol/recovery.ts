import { OUTAGE_MS } from '../../../core/outage.ts'
import { awaitedIn, type Outage, type Outages } from './history.ts'
import { LossReports } from './loss-reports.ts'
import type { ReplicaContext } from './replica-context.ts'
import type { Replica, View, ViewMember } from './view.ts'
import type { ViewChange } from './view-change.ts'
import { until, type Work } from './work.ts'

/** The ticks between two searches of the data directory: while a view change waits, while a shard does, and afterward. */
const SEARCH_TICKS = { waiting: 2, unavailable: 10, later: 60 } as const

type RecoveringReplica = Omit<ReplicaContext, 'local' | 'primary' | 'drop'>

/** Waits for the missing members that may have the only copies of some keys, and looks for their disks. */
export class Recovery {
  awaited: readonly ViewMember[] = []
  /** The number of the view whose missing members this node has last gone on without, or 0. */
  givenUpView = 0
  readonly losses: LossReports
  readonly #replica: RecoveringReplica
  /** The time at which this node began to wait for members that are down, and whose disks may have newer copies. */
  #waitingSince: number | undefined
  /** For each awaited member that keeps shards unavailable: when their operations stop waiting for it. */
  #deadlines = new Map<number, number>()
  /** The outages that {@link awaited} comes from. */
  #outages: readonly Outage[] = []
  #ticks = 0

  constructor(replica: RecoveringReplica) {
    this.#replica = replica
    this.losses = new LossReports(replica)
  }

  get hasUnavailable(): boolean {
    return this.#deadlines.size > 0
  }

  get isOverdue(): boolean {
    const { owner, env } = this.#replica
    return owner.register !== undefined && this.hasUnavailable && Math.max(...this.#deadlines.values()) <= env.now()
  }

  get isWaitingForDisks(): boolean {
    return this.#waitingSince !== undefined
  }

  /**
   * Records that a missing member, whose copies the map was waiting for, will not return. Starts a view change, which
   * tells the other members.
   */
  onExited(id: number): void {
    const { history, viewChanger } = this.#replica
    if (this.#replica.isClosed || history.exited.has(id) || !this.awaited.some((member) => member.id === id)) return
    history.exited.add(id)
    this.#deadlines.delete(id) // operations now wait for that view change, instead of failing
    viewChanger.restart()
  }

  onTick(): void {
    const { env, ownership, owner, links, change } = this.#replica
    const overdue = [...this.#deadlines].flatMap(([id, deadline]) => (deadline <= env.now() ? id : []))
    if (
      overdue.length > 0 &&
      owner.register === undefined &&
      (change.phase === 'settled' || this.#replica.hasDiskFailed)
    )
      this.#giveUp(overdue)
    if (++this.#ticks % 10 !== 0) return
    // Search the data directory again. A paused process that had a copy open may have exited since the last search.
    const isSearchDue = this.#ticks % SEARCH_TICKS[this.hasUnavailable ? 'unavailable' : 'later'] === 0
    if (this.awaited.length > 0 && this.#replica.change.hasEnded && isSearchDue)
      this.#replica.disk?.directory.search(new Set(change.present), (isBusy) => isBusy || this.#onSearched(change))
    this.#dropGivenUp()
    for (const { peer, isOverdue } of ownership.awaited) if (isOverdue) ownership.checkConnection(peer)
    const isLinked = (instance: number): boolean => [...links.values()].some((link) => link.instance === instance)
    for (const one of this.awaited) if (this.hasClosed(one) && !isLinked(one.instance)) this.onExited(one.id)
    if (this.awaited.length > 0) this.#replica.emit('awaiting')
  }

  *waitTicks(count: number): Work {
    const end = this.#ticks + count
    yield* until(() => this.#ticks >= end)
  }

  /** Adopts the copies in the data directory that no process is using. Returns whether a non-member has one open. */
  *search(known: Set<number>): Work<boolean> {
    const { disk } = this.#replica
    let isBusy = (disk === undefined ? false : undefined) as boolean | undefined
    disk?.directory.search(known, (result) => ((isBusy = result), this.#replica.wake()))
    yield* until(() => isBusy !== undefined)
    return isBusy === true
  }

  /**
   * Looks for the copies of missing members in the data directory. Returns the outages that remain.
   *
   * It also waits while the history itself may be incomplete. After a pause, or after all members have stopped, any
   * missing owner may have run last (Skeen, "Determining the Last Process to Fail", 1985). If the map is new to all
   * members of the view, a silent member may have had it open. The voters make that wait unnecessary. If a map was stored
   * without them, it has no deadline.
   */
  *awaitDisks({ present }: ViewChange, view: View, outages: Outages): Work<Outages> {
    const { env, ownership, owner, history, status } = this.#replica
    const isColdStart = !history.isUnbrokenIn(view)
    const away = yield* outages.findAwaited()
    const isInDoubt = !this.#replica.isOrdered && (isColdStart || status.state === 'outdated')
    const missing = isInDoubt ? history.missingOwners(present) : []
    const mayBeOutdated = missing.length > 0
    const withDisks = view.members.filter(({ hasDisk }) => hasDisk)
    // A machine that the history knows has brought its own disk, whatever it is called now.
    const hasReturned = ({ name, machine }: ViewMember): boolean =>
      withDisks.some(
        (one) => one.name === name && (machine === 0 || machine === one.machine || !history.hasMachine(one.machine)),
      )
    const findDown = (): ViewMember[] =>
      missing.filter(
        (one) =>
          isColdStart &&
          !hasReturned(one) &&
          !history.timedOut.has(one.id) &&
          !owner.register?.isGivenUp(one.machine, 0),
      )
    const waitMs = (): number => {
      const isDown = findDown().length > 0
      if (owner.register !== undefined) return isDown ? Number.POSITIVE_INFINITY : 0
      return Math.max(
        isDown ? OUTAGE_MS - owner.seedWaitMs() : 0,
        mayBeOutdated && (!isColdStart || withDisks.length < owner.liveCount()) ? owner.graceMs : 0,
        (history.latest === 0 || isDown) && owner.hasSilentMembers() ? OUTAGE_MS : 0,
      )
    }
    const known = new Set(present)
    for (let isDone = !isColdStart && !mayBeOutdated && away.length === 0; !isDone; ) {
      const since = (this.#waitingSince ??= env.now())
      const isBusy = yield* this.search(known)
      // Keep waiting for as long as a process that is not a member has a copy open on this host, if that copy may have
      // the newest data.
      isDone = env.now() >= since + waitMs() && !(isBusy && isInDoubt && (isColdStart || mayBeOutdated))
      if (!isDone && owner.register !== undefined) this.setAwaited(findDown())
      if (!isDone) yield* this.waitTicks(SEARCH_TICKS.waiting)
    }
    const down = findDown()
    // A member that has just returned may have the map open. One that is about to enter may have the only copy on its disk.
    yield* until(() => ownership.isConfirmed && !(isColdStart && ownership.hasWaitingPeer))
    if (down.length > 0) {
      const members = [...new Set(down.map(({ name }) => name))]
      env.emit({ type: 'gave-up', ring: ownership.ring, members })
      this.#giveUp(down.map(({ id }) => id)) // so that the members which started later stop waiting too
      yield 0 // that has abandoned this view change
    }
    this.#waitingSince = undefined
    // If a member has returned under the same name but without its stored copy, that copy is lost. A machine that is
    // present decides that by its own search, because a process that is exiting or starting may have the copy open.
    const isPresent = (member: ViewMember): boolean => withDisks.some((one) => sharesDirectory(one, member))
    for (const member of away.flatMap(awaitedIn))
      if (member.hasDisk && hasReturned(member) && !isPresent(member)) history.exited.add(member.id)
    return away.length === 0 ? outages : history.outagesIn(present, owner.register !== undefined)
  }

  /**
   * Emits a `loss` event if the last copies of some keys are gone for good. Returns the outages whose missing members
   * may still return with keys.
   */
  *report(outages: Outages): ReturnType<Outages['findAwaited']> {
    const lost = yield* outages.findLost()
    this.losses.onViewChange(lost)
    const awaited = yield* outages.findAwaited()
    const numbers = [...lost, ...awaited].map(({ view }) => view.number)
    if (numbers.length > 0) this.givenUpView = Math.min(...numbers)
    this.setAwaited([...new Map(awaited.flatMap(awaitedIn).map((member) => [member.id, member])).values()])
    this.#outages = awaited
    for (const member of this.awaited) if (this.hasClosed(member)) this.onExited(member.id)
    this.#dropGivenUp()
    yield 0 // that may have abandoned this view change
    return awaited
  }

  setAwaited(members: readonly ViewMember[]): void {
    const { env, owner, history } = this.#replica
    const now = env.now()
    const deadlineOf = ({ id, instance }: ViewMember): number =>
      this.#deadlines.get(id) ?? now + OUTAGE_MS - (owner.register ?? owner).silentMs(instance)
    const silent = members.filter(({ id }) => !history.timedOut.has(id))
    this.#deadlines = new Map(silent.map((member) => [member.id, deadlineOf(member)]))
    this.awaited = members
    this.#outages = []
    this.#replica.emit('awaiting')
  }

  /**
   * Returns whether a member that is missing from the map has closed the map, and so has discarded its copies. That is
   * the case if the member's process is still running, unless it has left the copies on its disk.
   */
  hasClosed({ instance, hasDisk }: Pick<ViewMember, 'instance' | 'hasDisk'>): boolean {
    if (hasDisk) return false
    return instance === this.#replica.owner.instance || this.#replica.ownership.hasAnswered(instance)
  }

  /** Stops waiting for the members whose machines an operator or a quorum has given up. */
  #dropGivenUp(): void {
    const { register } = this.#replica.owner
    for (const outage of this.#outages)
      for (const { id, machine } of awaitedIn(outage))
        if (register?.isGivenUp(machine, outage.view.number)) this.onExited(id)
  }

  /** After a search has found nothing, the missing copies of this machine are gone, for example because they were damaged. */
  #onSearched(change: Readonly<ViewChange>): void {
    const { self } = this.#replica
    if (change !== this.#replica.change) return
    for (const member of this.awaited) if (member.hasDisk && sharesDirectory(self, member)) this.onExited(member.id)
  }

  /** Gives up on members that have been silent for too long. Starts a view change, which tells the other members. */
  #giveUp(ids: readonly number[]): void {
    const { history, viewChanger } = this.#replica
    for (const id of ids) history.timedOut.add(id)
    if (this.#replica.change.phase !== 'settled') for (const id of ids) this.#deadlines.delete(id) // or each tick would restart
    viewChanger.restart()
  }
}

/** Without a quorum, machines have no ids. Only the processes that have run side by side are then known to share one. */
function sharesDirectory(present: Replica, { machine, group }: Replica): boolean {
  return present.cluster === 0 ? group !== '' && group === present.group : machine !== 0 && machine === present.machine
}
