import { checkOptions, HearsayError, WAIT_RULES } from 'hearsay-common'
import { Waiters, type WaitOptions } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import { OUTAGE_MS } from '../../core/outage.ts'
import type { QuorumLease, ViewRecord, ViewRegister } from '../../core/ports.ts'
import { lifecycleOf } from '../../node/leave.ts'
import type { MountedProtocol } from '../../node/plugin.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import { awaitedMembers } from '../../plugin-api/awaited-members.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { Quorum, QuorumState, QuorumVoter } from './api.ts'
import { Attachment } from './attachment.ts'
import { depart, type FailedHandover } from './departure.ts'
import {
  describeFalseStart,
  describeFork,
  describeLockedOut,
  describeMissing,
  describeMissingMachines,
  describeMissingWitnesses,
  describeOtherVersions,
  describeRival,
  describeUnheard,
  describeVetoers,
  describeVoters,
  type Problem,
} from './describe.ts'
import { findMissedMember } from './false-start.ts'
import { LeaseGaps } from './lease-gaps.ts'
import { Listing } from './listing.ts'
import { explainRosters } from './notices.ts'
import { Outage } from './outage.ts'
import { GIVE_UP_MS } from './protocol/attendance.ts'
import { MAX_LEASE_MS } from './protocol/holders.ts'
import { isDiskless } from './protocol/machine-records.ts'
import { QUORUM_PROTOCOL, type QuorumEvent, ROLES, UNFITNESS } from './protocol/messages.ts'
import { type OwnStatus, QuorumLayer } from './protocol/quorum-layer.ts'
import type { RecordVoter } from './protocol/record-voter.ts'
import type { Need } from './protocol/requester.ts'
import { discardsCopies, isRecord, type Machine, tieBreakerOf } from './protocol/roster.ts'
import { RecordClient } from './record-client.ts'
import { RecordReport } from './record-report.ts'
import { SoleVote } from './sole-vote.ts'
import { Unheard } from './unheard.ts'

/** The `partition` option, which needs a lease for as long as its node runs. */
export interface LeaseUser {
  /** Returns why no cluster may be founded for it yet. A ring that needs a lease founds one regardless. */
  obstacle(): Problem | undefined
  /** Called when this node has taken over. */
  onTakeOver(): void
}

/** This node's part in the quorum. The members that are not part of {@link Quorum} are for rings and maps. */
export class Voting implements Quorum, QuorumLease, ViewRegister {
  readonly gaps: LeaseGaps
  readonly #context: Context
  readonly #mounted: MountedProtocol<QuorumLayer, QuorumEvent>
  readonly #layer: QuorumLayer
  readonly #attachment: Attachment
  readonly #listing: Listing
  readonly #unheard: Unheard
  readonly #outage: Outage
  readonly #record: RecordReport | undefined
  readonly #waiters: Waiters
  readonly #listeners: (() => void)[] = []
  readonly #explainRoster: ReturnType<typeof explainRosters>
  /** The time from the voters' last answer to the end of a lease that is renewed on time, in milliseconds. */
  readonly #leaseLeftMs: number
  /** The machine in this node's last status. It is replaced only when a field changes. */
  #machine: Machine
  readonly #departure = Promise.withResolvers<FailedHandover | undefined>()
  #leaseUser: LeaseUser | undefined
  /** The need of the open rings. */
  #ringNeed: Need = 'none'
  /** Whether a ring has needed a lease. It is never cleared. */
  #hasServedRings = false
  /** When the need last ceased to be `none`, by the host's `now()`. */
  #neededAt = 0
  /** Once it is `member`, it stays so. */
  #role: number = ROLES.idle
  /** It never decreases. */
  #unfitness: number = UNFITNESS.none
  /** Whether the node offers its machine as a voter without keeping keys. */
  #isWitness = false
  #hasJoined = false
  /** Whether a quorum has answered this node under its present identity. */
  #hadQuorum = false

  constructor(context: Context) {
    const { host, node, membership, settings } = context
    const { liveness, swim, serf } = membership
    const renewMs = Math.min(settings.swim.probeIntervalMs, MAX_LEASE_MS / 8)
    this.#leaseLeftMs = Math.min(Math.max(swim.layer.fatalPauseMs, 2 * renewMs), MAX_LEASE_MS / 2)
    this.#context = context
    this.#waiters = new Waiters(host)
    this.#outage = new Outage(context, () => this.#onOutage())
    this.#listing = new Listing(
      context,
      () => this.#layer.attendance.longestListedSilenceMs >= GIVE_UP_MS.disk - 2 * OUTAGE_MS,
    )
    const client = settings.witness && new RecordClient(context, settings.witness)
    this.#mounted = context.mount(
      QUORUM_PROTOCOL,
      (env, peers) =>
        new QuorumLayer(
          env,
          peers,
          {
            instance: Number.parseInt(node.instance, 16),
            renewMs,
            leaseMs: this.#leaseLeftMs + renewMs,
            elapsed: () => host.elapsed(),
            wallClock: () => host.wallClock(),
            hasExited: (other) => liveness.hasExited(other),
            suspectedMs: (other) => liveness.silentMs(other),
            onHeard: (peer, other) => liveness.onHeard(peer, other),
            isWatched: (peer) => liveness.isWatched(peer),
            isAlone: () => swim.layer.liveCount === 1,
            hasHeardAll: () => this.#hasHeardAll,
            mayFound: (hasClaim) => this.#mayFound(hasClaim),
            awaitsSeeds: () => this.#unheard.awaitsSeeds,
            usedSeconds: () => this.#attachment.usedSeconds,
            isListed: () => this.#listing.isListed,
            isOnlyLiveListed: () => this.#listing.isOnlyLive,
            isOnlyWitness: () => this.#isWitness,
            isRemoved: (name) => serf.layer.isPruned(name),
          },
          client,
        ),
    )
    this.#layer = this.#mounted.layer
    this.#record = client && new RecordReport(context, client, this.#layer.record as RecordVoter)
    this.gaps = new LeaseGaps(this.#layer)
    this.#attachment = new Attachment(context, this.#layer, {
      attach: (files, stored) => {
        this.#hadQuorum = false
        context.run(() => this.#layer.attach(this.#describeSelf(), files, stored))
        this.#watchExits()
        this.#update()
      },
      isCutOff: () => this.isCutOff,
      missedMember: () => this.#missedMember,
      onChange: () => this.#update(),
    })
    this.#machine = { ...this.#attachment.machine, isWitness: false }
    this.#unheard = new Unheard(context, this.#layer, this.#mounted.peers)
    this.#explainRoster = explainRosters(context, this.#layer)
    this.#listen()
  }

  get term(): number {
    const { lease } = this.#layer
    const { term } = lease
    // After a step of the wall clock, no timer notifies the layer that the lease has ended.
    if (term === 0 && lease.isOverdue) this.#context.host.afterCallback(() => this.#update())
    return term
  }

  /**
   * The time since a quorum last answered this node, in milliseconds. It is infinite while the node stands back, or its
   * record shows that another group has gone on.
   */
  get leaseAgeMs(): number {
    const { phase, lease, record } = this.#layer
    const hasLost = lease.remainingMs <= 0 && record?.watch.contact === 'working' && record.servingElsewhere.length > 0
    return phase === 'active' && !hasLost ? lease.ageMs : Number.POSITIVE_INFINITY
  }

  /** The number of machines that have had a lease, and have not been given up. */
  get machineCount(): number {
    return this.#layer.ledger.machines.remaining.filter(({ witness }) => witness === '').length
  }

  /** Whether this node has given its lease up for good. */
  get hasRetired(): boolean {
    return this.#layer.phase === 'retired'
  }

  /** Resolves at the end of {@link depart}. */
  get departed(): Promise<FailedHandover | undefined> {
    return this.#departure.promise
  }

  get knowsAllHolders(): boolean {
    return this.#layer.lease.knowsAllHolders
  }

  get cluster(): number {
    return this.#layer.ledger.roster.id
  }

  get lineage(): number {
    const { id, takeover } = this.#layer.ledger.roster
    return takeover?.below ?? id
  }

  get hasDisk(): boolean {
    return !isDiskless(this.#machine)
  }

  get machine(): number {
    return this.#machine.id
  }

  get floor(): number {
    return this.#layer.ledger.roster.floor
  }

  get lostBelow(): number {
    return this.#layer.ledger.roster.lostBelow
  }

  /** Whether this node has had no quorum for a while, and has reported that. */
  get isCutOff(): boolean {
    return this.#outage.isReported
  }

  /** Whether calls fail instead of waiting, because the outage has been long, or will not end by itself. */
  get isRefusing(): boolean {
    if (this.#outage.state === 'long') return true
    return this.isCutOff && (this.#attachment.state === 'failed' || this.#layer.phase === 'yielding')
  }

  /** Whether this node waits for a quorum that may return by itself, or has done so until just now. */
  get isWaiting(): boolean {
    return this.#outage.isRecent && this.#attachment.state !== 'failed'
  }

  /**
   * Whether this node waits with copies that are current, and that would end with its container. A platform must not
   * replace it.
   */
  get mustStay(): boolean {
    return this.#layer.phase === 'active' && !this.hasDisk && this.#layer.grounds.hasCurrentCopies
  }

  /** The names of the live members that want to keep keys, but cannot take any from this node. */
  get unableToServe(): string[] {
    const { peers } = this.#layer
    const wanting = peers.heard.filter(({ status }) => status.role === ROLES.member)
    const cannotServe = wanting.filter((peer) => peers.isApart(peer) || !peer.status.hasHadLease || this.isCutOff)
    const others = cannotServe.filter(({ status }) => status.group === '' || status.group !== this.#attachment.group)
    return others.map(({ status }) => status.machine.name)
  }

  /** Whether this node has reached a quorum, and is not cut off. A client needs none before the cluster is founded. */
  get hasQuorum(): boolean {
    if (this.#role === ROLES.client && this.cluster === 0) return this.#hasJoined && this.#layer.isInformed
    return this.#hadQuorum && !this.isCutOff
  }

  /** Whether this node's machine votes, or is not meant to. Until then, the cluster cannot lose another machine. */
  get hasVote(): boolean {
    const { ledger, proposer } = this.#layer
    const isOwn = ({ id }: Machine): boolean => id === this.#machine.id
    if (this.#role !== ROLES.member) return true
    if (!ledger.roster.voters.some(isOwn)) return !proposer.desired.some(isOwn)
    return this.#layer.lease.grantedIn >= (ledger.roster.voters.find(isOwn)?.since ?? 0)
  }

  /** Why this node has no quorum. */
  get problem(): Problem {
    const { rival, peers } = this.#layer
    const { incompatible } = this.#mounted.peers
    const { nameConflict } = this.#context.membership.seeding
    if (this.#attachment.problem !== undefined) return this.#attachment.problem
    if (nameConflict !== undefined) return describeLockedOut(nameConflict)
    if (this.#missedMember !== undefined) return describeFalseStart(this.#missedMember)
    if (rival !== undefined) return describeRival(rival.status.machine.name, !peers.isForeign(rival.status))
    const { voters } = this.status()
    if (incompatible.length > 0) return describeOtherVersions(incompatible)
    if (voters.length > 0) return describeMissing(this.#layer, voters, this.#machine)
    if (this.#obstacle !== undefined) return this.#obstacle
    const veto = this.#record?.veto
    if (veto !== undefined) return veto
    const unheard = this.#unheard.list(this.#machine)
    if (unheard.length > 0 && this.#hasJoined) return describeUnheard(unheard)
    if (this.#unheard.vetoers.length > 0) return describeVetoers(this.#unheard.vetoers)
    return {
      code: 'ERR_NO_QUORUM',
      message: 'this node has no quorum yet',
      advice: 'resolve its other findings, or wait',
    }
  }

  status(): QuorumState {
    const own = this.#role === ROLES.client ? undefined : this.#machine
    const hasQuorum = this.#role === ROLES.idle || this.hasQuorum
    const voters = describeVoters(this.#layer, own)
    if (this.#record === undefined) return { hasQuorum, voters }
    const record = this.#record.status
    return { hasQuorum, voters: voters.map((one) => (one.isRecord ? { ...one, name: record.name } : one)), record }
  }

  async takeOver(options: WaitOptions = {}): Promise<{ readonly missing: readonly QuorumVoter[] }> {
    const { signal, timeoutMs = OUTAGE_MS } = checkOptions(options, WAIT_RULES)
    const { proposer } = this.#layer
    this.#context.assertOpen()
    if (!this.mayTakeOver)
      throw new HearsayError(
        'ERR_NO_QUORUM',
        'only a member that keeps keys, runs a singleton or has the partition option can take over',
      )
    const before = this.#layer.ledger.roster
    proposer.order = 'take over'
    this.#context.membership.seeding.stopWaiting()
    this.#update()
    try {
      if (await this.#waiters.wait(() => proposer.order === undefined && this.term > 0, { signal, timeoutMs })) {
        this.#leaseUser?.onTakeOver()
        return { missing: describeMissingMachines(this.#layer, this.#machine, before) }
      }
    } finally {
      proposer.order = undefined
    }
    const cause = this.#layer.rival === undefined ? 'not every live member has answered' : this.problem.message
    throw new HearsayError('ERR_TIMEOUT', `this node has not taken over within ${timeoutMs} ms: ${cause}`)
  }

  /** Whether {@link takeOver} can succeed on this node. */
  get mayTakeOver(): boolean {
    return this.#role === ROLES.member
  }

  isApart(peer: PeerId): boolean {
    const { peers } = this.#layer
    const known = peers.byId.get(peer)
    return known !== undefined && peers.isApart(known)
  }

  /** See `Attachment.open()`. */
  openDirectory(): Promise<void> {
    return this.#attachment.open()
  }

  /** Adds a listener for forced changes that give up this node's copies. It gets the names of the missing voters. */
  onDiscard(listener: (missing: readonly string[]) => void): void {
    const soleVote = new SoleVote(this.#layer, this.#context.host)
    let last = this.#layer.ledger.roster
    this.onChange(() => {
      const earlier = last
      last = this.#layer.ledger.roster
      const isServing =
        this.#attachment.state === 'open' && this.#unfitness === UNFITNESS.none && this.#ringNeed === 'lease'
      const hasServedOldCopy = soleVote.onChange(this.machine) && isServing
      if (!discardsCopies(earlier, last) && !hasServedOldCopy) return
      const missing = describeMissingMachines(this.#layer, this.#machine, earlier)
      listener(missing.map(({ name }) => name))
    })
  }

  write(record: ViewRecord): void {
    this.#layer.write(record)
  }

  read(ring: string): ViewRecord | undefined {
    return this.#layer.read(ring)
  }

  isGivenUp(machine: number, view: number): boolean {
    return this.isTakenOver(machine, view) || this.#layer.ledger.machines.isGone(machine)
  }

  isTakenOver(machine: number, view: number): boolean {
    const { takeover } = this.#layer.ledger.roster
    return takeover !== undefined && view < takeover.below && !takeover.survivors.includes(machine)
  }

  silentMs(instance: number): number {
    const holder = this.#layer.ledger.holders.all.find((one) => one.instance === instance)
    return holder === undefined ? OUTAGE_MS : holder.lengthMs - holder.remainingMs
  }

  /** Adds a listener for changes of the lease, the quorum and the register. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  setNeed(need: Need): void {
    if (need === this.#ringNeed) return
    if (this.#ringNeed === 'none') this.#neededAt = this.#context.host.now()
    this.#ringNeed = need
    this.#hasServedRings ||= need === 'lease'
    this.#update()
  }

  /** Offers this node's machine as a voter, although the node keeps no keys. Call it during `setup`. */
  offerAsWitness(): void {
    this.#isWitness = true
  }

  /** Makes this node a member that needs a lease, whatever its rings need. Call it during `setup`. */
  requireLease(user: LeaseUser): void {
    this.#leaseUser = user
    this.#neededAt = this.#context.host.now()
  }

  /** Call it when the result of {@link LeaseUser.obstacle} has changed. */
  review(): void {
    this.#update()
  }

  /** Treats a member as if it were behind a partition, or stops doing so. */
  setReachable(...args: Parameters<QuorumLayer['setReachable']>): void {
    this.#context.run(() => this.#layer.setReachable(...args))
  }

  /** Notifies the peers that this node closes. @param isBusy - Whether work is still running under the lease. */
  retire(isBusy: boolean): void {
    this.#context.run(() => this.#layer.retire(isBusy))
  }

  /** Hands this machine's vote over, if no other process keeps it, and retires. Call it at the end of a leave. */
  async depart(signal: AbortSignal, isBusy: boolean): Promise<void> {
    if (this.#role < ROLES.witness) return this.#departure.resolve(undefined)
    if (this.#unfitness === UNFITNESS.gone) return
    const failure = await depart(this.#context, this.#layer, {
      machine: this.machine,
      isCutOff: () => this.isCutOff,
      resign: () => this.#setUnfitness(UNFITNESS.gone),
      retire: () => this.retire(isBusy),
      wait: (isMet, timeoutMs) => this.#waiters.wait(isMet, { signal, timeoutMs }).catch(() => {}),
    })
    this.#departure.resolve(failure)
  }

  get #need(): Need {
    return this.#leaseUser === undefined ? this.#ringNeed : 'lease'
  }

  /** See `Status.isLeaseOnly`. No ring ends such a node's part in the quorum. */
  get #isLeaseOnly(): boolean {
    return this.#leaseUser !== undefined && !this.#hasServedRings
  }

  get #obstacle(): Problem | undefined {
    return this.#isLeaseOnly ? this.#leaseUser?.obstacle() : undefined
  }

  get #missedMember(): string | undefined {
    return findMissedMember(this.#layer, this.#machine, this.#context.host.wallClock())
  }

  #mayFound(hasClaim: boolean): boolean {
    if (this.#obstacle !== undefined) return false
    if (this.#hasHeardAll && this.#unheard.vetoers.length === 0) return true
    return this.#hasJoined && this.#unheard.areReplaced(this.#machine, hasClaim)
  }

  get #hasHeardAll(): boolean {
    return this.#hasJoined && this.#unheard.list(this.#machine).length === 0
  }

  /** Renews {@link #machine}, and returns the fields of the status that this node decides. */
  #describeSelf(): OwnStatus {
    const { machine, group, state } = this.#attachment
    const isWitness = this.#role === ROLES.witness
    const hasChanged = machine.id !== this.#machine.id || isWitness !== this.#machine.isWitness
    if (hasChanged) this.#machine = { ...machine, isWitness }
    const isDone = this.#role === ROLES.member && this.#need !== 'lease'
    const unfitness = Math.max(this.#unfitness, isDone ? UNFITNESS.leaving : UNFITNESS.none)
    const isOpen = state === 'open'
    return { machine: this.#machine, group, isOpen, role: this.#role, unfitness, isLeaseOnly: this.#isLeaseOnly }
  }

  #findings(): Problem[] {
    const { attendance, peers } = this.#layer
    const forked = peers.heard.filter(({ kinship }) => kinship === 'forked').map(({ status }) => status.machine.name)
    const witnesses = this.#role === ROLES.member ? attendance.missingWitnesses : []
    return [
      ...(this.isCutOff ? [this.problem] : []),
      ...(forked.length > 0 ? [describeFork(forked)] : []),
      ...(witnesses.length > 0 ? [describeMissingWitnesses(witnesses)] : []),
      ...(this.#record?.findings ?? []),
    ]
  }

  #listen(): void {
    const context = this.#context
    const { host, membership, node } = context
    const { liveness, swim } = membership
    const layer = this.#layer
    const wake = (): void => void (node.isClosed || this.#role === ROLES.idle || context.run(() => layer.wake()))
    const onSeeds = (): void => void (this.term > 0 || this.#role === ROLES.idle || this.#update())
    const onLeaving = (): void => this.#setUnfitness(UNFITNESS.leaving)
    liveness.track()
    swim.layer.mayGoOnAlone = () => {
      const { roster } = layer.ledger
      const decider = roster.voters.length === 1 ? roster.voters[0] : tieBreakerOf(roster)
      // A lease that is still being renewed, although no member is heard, shows that this node reaches the record.
      const reachesRecord = roster.voters.some(isRecord) && layer.lease.ageMs < this.#leaseLeftMs / 2
      return reachesRecord || (decider?.id === this.machine && layer.lease.term > 0)
    }
    liveness.onExit(() => host.afterCallback(wake))
    swim.on('member-joined', () => context.run(() => layer.onCompany()))
    this.#mounted.on('change', () => this.#onChange())
    this.#mounted.on('rejected', () => this.#context.countDrop('ERR_OUT_OF_RANGE'))
    this.#mounted.on('check-locks', () => void this.#attachment.checkLocks())
    this.#mounted.on('member-joined', ({ member }) => {
      const isOtherHost = membership.hostOf(member.peer) !== this.#machine.host
      this.#watchExits()
      if (this.cluster === 0) host.defer(onSeeds) // the member may be the last missing seed
      if (isOtherHost && this.hasDisk && this.#role >= ROLES.witness) host.defer(() => this.#listing.onCompany())
    })
    this.#mounted.on('member-gone', ({ member }) => {
      for (const one of liveness.silent) if (one.name === member.node && this.#role !== ROLES.idle) liveness.check(one)
    })
    membership.seeding.onOutcome(onSeeds)
    membership.seeding.onLookup((lookup) => {
      this.#listing.onLookup(lookup)
      this.#listing.poll()
    })
    membership.seeding.onBootstrap(() => {
      if (this.cluster !== 0 || layer.proposer.order !== undefined) return false
      layer.proposer.order = 'found'
      wake()
      return this.#role === ROLES.member
    })
    void context.joined.then(() => {
      this.#hasJoined = true
      return this.#update()
    })
    context.diagnose(() => this.#findings())
    context.use(awaitedMembers()).add(() => layer.attendance.missingWitnesses)
    context.hook('leaving', onLeaving)
    context.hook('drain', ({ signal }) =>
      this.#role === ROLES.witness || this.#isLeaseOnly ? this.depart(signal, false) : undefined,
    )
    context.hook('closing', () => void (this.#isLeaseOnly && this.retire(false)))
    lifecycleOf(node).beforeServers.set(this, onLeaving) // the process may be killed before its requests have ended
    lifecycleOf(node).needsRestart = () =>
      this.isCutOff && (this.#attachment.isKnownCopy || this.#missedMember !== undefined)
    context.hook('close', () => this.#waiters.close(new HearsayError('ERR_CLOSED', `node ${node.name} is closed`)))
  }

  #update(): void {
    if (this.#context.node.isClosed) return
    const wasIdle = this.#role === ROLES.idle
    this.#role = this.#nextRole
    if (wasIdle) this.#watchExits()
    this.#context.run(() => this.#layer.update(this.#describeSelf(), this.#need))
    this.#watchQuorum()
    if (this.#hasJoined) this.#attachment.check()
  }

  /** A node that has had a lease keeps answering for its machine. A witness has nothing to do until there is a cluster. */
  get #nextRole(): number {
    if (this.#need === 'lease' || this.#role === ROLES.member) return ROLES.member
    if (this.#isWitness && this.cluster !== 0) return ROLES.witness
    return this.#need === 'none' ? ROLES.idle : ROLES.client
  }

  #setUnfitness(unfitness: number): void {
    this.#unfitness = Math.max(this.#unfitness, unfitness)
    this.#update()
  }

  #watchExits(): void {
    const { peers } = this.#mounted
    for (const peer of this.#role === ROLES.idle ? [] : peers.neighbors) {
      const process = { name: peers.nameOf(peer) ?? '', instance: peers.instanceOf(peer) ?? 0, peer }
      this.#context.membership.liveness.watch(process)
    }
  }

  #onChange(): void {
    const { host, membership, node } = this.#context
    const { ledger, lease } = this.#layer
    if (lease.remainingMs > 0 && !this.#hasJoined && !this.#hadQuorum) {
      // The voters have a quorum, so no seed is needed. A running cluster that has gone on without this machine gets a moment
      // to find it first.
      host.schedule(
        this.#context.settings.swim.probeIntervalMs,
        () => node.isClosed || membership.seeding.stopWaiting(),
      )
    }
    this.#hadQuorum ||= lease.remainingMs > 0
    this.gaps.onChange(this.machine, host.elapsed())
    if (this.#isWitness && this.#role < ROLES.witness) this.#update()
    ledger.markExited(({ machine, hasDisk }) => !hasDisk && ledger.holders.hasExited(machine))
    this.#watchQuorum()
    this.#record?.onChange()
    this.#explainRoster(this.#role === ROLES.member && !this.#isLeaseOnly ? this.#machine : undefined)
    if (this.#hasJoined) this.#attachment.check()
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
    this.#waiters.notify()
  }

  /** Begins or ends an outage. */
  #watchQuorum(): void {
    const isUnneeded =
      this.#need === 'none' ||
      this.#unfitness === UNFITNESS.gone ||
      (this.#role === ROLES.client && this.cluster === 0 && this.hasQuorum)
    const isStarting = !this.#hasJoined && this.cluster === 0 && this.#attachment.problem === undefined
    if (isUnneeded || isStarting || this.#layer.lease.remainingMs > 0) this.#outage.end()
    else if (this.#hadQuorum) this.#outage.begin(this.#leaseLeftMs, 0)
    else this.#outage.begin(this.#context.host.now() - this.#neededAt, graceOf(this.#context.settings.swim))
  }

  #onOutage(): void {
    const { code, message, advice } = this.problem
    if (this.#outage.state === 'reported')
      this.#context.warn({ code, message: `${message}; ${advice}`, subject: 'the quorum' })
    this.#notify()
  }
}
