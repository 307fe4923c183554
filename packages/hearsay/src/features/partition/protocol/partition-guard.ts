import { randomFloat, randomInt, randomUint48, StepLimit } from 'hearsay-common'
import type { PeerPins } from '../../../core/address-book.ts'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { LayerEvent, LagEvent } from '../../../core/event.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { MemberJoinedEvent, PeerSampler } from '../../../core/ports.ts'
import { ConfigurationAgreement } from './agreement.ts'
import { Arrival } from './arrival.ts'
import { Departure } from './departure.ts'
import type { BrokenLink, PartitionGuardEvent, PartitionView, QuorumStatus } from './events.ts'
import { Healing } from './healing.ts'
import { type ReturnedMember, InstanceTable } from './instance-table.ts'
import { findBrokenLinks, LinkMonitor } from './link-monitor.ts'
import { mayWrite } from './may-write.ts'
import {
  type AgedRecord,
  type Configurations,
  type InstanceId,
  type InstanceRecord,
  PARTITION_TAGS,
  type PartitionMessage,
  type RepairProgress,
  type Sightings,
} from './messages.ts'
import { type PartitionOptions, partitionOptions, type PartitionSettings } from './options.ts'
import { RepairRound } from './repair-round.ts'
import { highestCounter, isValidPartitionMessage, MAX_SIGHTINGS } from './validate.ts'

/**
 * A link counts as broken after this many periods without a message. The number is high enough to rule out heavy packet
 * loss.
 */
const LINK_SILENCE_PERIODS = 10
/** How many times per period an arriving or leaving node polls its peers. */
const POLLS_PER_PERIOD = 4
/** A new node immediately contacts the first members that it discovers, up to this number. */
const FIRST_CONTACTS = 3
/**
 * A new node asks for its vote after this share of `settleMs`. Without the wait, nodes that crash right after their
 * start would become voters, and the cluster could lose its majority.
 */
const PROBATION = 0.4
const TIMER = { period: 0, poll: 1, arrival: 3 } as const

/** The node services that a {@link PartitionGuard} needs. */
export interface GuardOwner {
  readonly instance: number
  /** Whether strict mode is on. If so, data relayed by other members is not trusted. */
  readonly isStrict?: boolean
  /** Returns the instance ids of the other live members. */
  liveInstances(): ReadonlySet<number | undefined>
  /** Returns whether two nodes are on one host, so that no firewall can be between them. Default: all are. */
  isSameHost?(a: PeerId, b: PeerId): boolean
}

/**
 * Determines whether this node is in the majority of its cluster.
 *
 * Nodes relay each other's heartbeats, so a member is present if any path reaches it. The guard compares the present
 * members with the last agreed configuration. The policy decides what a minority may do. The guard also reports broken
 * links between present members. When missing members return, it reports the progress of healing. See README.md for
 * sources and limitations.
 */
export class PartitionGuard implements Layer<PartitionMessage> {
  readonly eventTypes: readonly string[] = ['member-joined']
  /** The members that no connection reaches. They count as being behind a partition. */
  readonly ignored: Set<PeerId> = new Set()
  readonly #env: Env<PartitionMessage>
  readonly #sampler: PeerSampler
  readonly #options: PartitionOptions<PeerId>
  readonly #data: (() => RepairProgress) | undefined
  readonly #random: () => number
  readonly #instanceId: InstanceId
  readonly #table: InstanceTable
  readonly #agreement: ConfigurationAgreement
  readonly #links: LinkMonitor
  readonly #round: RepairRound
  readonly #owner: GuardOwner
  /**
   * In strict mode, a quorum must have more than `#minSize / 2` members. `#minSize` starts at `expected`, and
   * `removeMissing` can lower it.
   */
  #minSize: number
  /** When each missing voter last refused a connection. Used by `#replaceCrashed`. */
  #refusals = new Map<InstanceId, number>()
  #record: InstanceRecord
  #present: readonly InstanceRecord[] = []
  /** The present instances that are voters, or have lasted long enough to become voters. */
  #candidates = new Set<InstanceId>()
  /** When the candidates or the configuration last changed. */
  #changedAt = 0
  #changedNumber = 0
  readonly #startedAt: number
  /** The crashed or departed instance that had this node's address. */
  #predecessor: InstanceId | undefined
  #arrival: Arrival | undefined
  #arrivalTimer: TimerId | undefined
  #isOnProbation = true
  /** Since when this node has been waiting for the votes of others. */
  #votingSince = Number.POSITIVE_INFINITY
  #hasVote = false
  /** The latest `voters` event, as text. */
  #reportedVoters = ''
  /** The start of the current uninterrupted majority. */
  #majoritySince = Number.POSITIVE_INFINITY
  #view: PartitionView<PeerId> = { quorumStatus: 'forming', members: 0, missing: [], brokenLinks: [] }
  #healing: Healing | undefined
  #departure: Departure | undefined
  #hasHadMajority = false
  #contacts = 0
  readonly #counters = new StepLimit()

  /**
   * @param data - Returns the progress of this node's data repair. Without it, healing has only the membership phase.
   * @param pins - Required if peer ids can be reassigned, as they are in production.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env<PartitionMessage>,
    sampler: PeerSampler,
    options: PartitionSettings<PeerId>,
    data?: () => RepairProgress,
    pins?: PeerPins,
    owner: GuardOwner = { instance: 0, liveInstances: () => new Set() },
  ) {
    this.#env = env
    this.#sampler = sampler
    this.#options = partitionOptions(options)
    this.#data = data
    this.#random = () => env.random()
    this.#owner = owner
    this.#startedAt = env.now()
    this.#minSize = this.#options.expected
    this.#instanceId = owner.isStrict ? owner.instance : randomUint48(this.#random) // which the transport can check
    this.#table = new InstanceTable(this.#options, pins, (id) => this.#agreement.voters.has(id))
    this.#agreement = new ConfigurationAgreement(this.#instanceId, this.#options.expected, this.#table)
    this.#links = new LinkMonitor(this.#instanceId, this.#table, LINK_SILENCE_PERIODS * this.#options.periodMs)
    this.#round = new RepairRound(env.self, this.#table, sampler, this.#options)
    this.#record = {
      instanceId: this.#instanceId,
      peer: env.self,
      beat: 0,
      agreed: 0,
      highest: 0,
      votes: [],
      links: [],
      data: undefined,
      isRefused: false,
    }
  }

  /** This node's view of cluster connectivity. */
  get view(): PartitionView<PeerId> {
    return this.#view
  }

  /** Whether the policy currently allows this node to write. */
  get mayWrite(): boolean {
    return mayWrite(this.#options.policy, this.#view)
  }

  /** Whether this node is a voter of the adopted configuration, and reaches a majority. */
  get hasVote(): boolean {
    return this.#hasVote
  }

  /** Whether no peer knows of any voters, and too few nodes are running, or willing, to form a cluster. */
  get awaitsNodes(): boolean {
    const { neighbors } = this.#sampler
    const { expected, settleMs } = this.#options
    if (this.#agreement.hasVoters) return false
    if (neighbors.length + 1 >= expected && this.#env.now() - this.#votingSince < settleMs) return false
    const informed = this.#table.present(this.#env.now()).filter((record) => this.#agreement.knowsAllOf(record))
    return neighbors.every((peer) => informed.some((record) => record.peer === peer))
  }

  /** Whether this node can stop announcing its departure. */
  get isDepartureConfirmed(): boolean {
    return this.#hasLeft && this.#departure?.isConfirmed(this.#env.now()) === true
  }

  /**
   * Starts a graceful leave, and emits `departed` when the leave is complete. Unlike {@link leave}, this method first
   * proposes the running nodes as the new set of voters.
   */
  handOver(): void {
    this.#startDeparture()
    this.#depart(true)
  }

  /**
   * Immediately announces that this node has left, so that peers do not count it as missing. This node never votes
   * again.
   */
  leave(): void {
    if (this.#hasLeft) return
    this.#startDeparture()
    this.#table.end({ instanceId: this.#instanceId, hasLeft: true, ageMs: 0 }, this.#env.now())
    this.#depart(true)
  }

  /**
   * Removes the missing members from the configuration, on an operator's request. This lets a cluster regain a majority
   * after it has permanently lost half of its members. If the missing members are still running, two majorities can
   * exist until those members reconnect.
   */
  removeMissing(): void {
    this.#updatePresent(this.#env.now()) // before the first period, not even this node is listed
    this.#minSize = Math.min(this.#minSize, this.#countLive(instanceIds(this.#present)))
    this.#agreement.force(randomUint48(this.#random), instanceIds(this.#present))
  }

  /** Adds a member to {@link ignored}, or removes it. */
  setReachable(peer: PeerId, isReachable: boolean): void {
    this.ignored[isReachable ? 'delete' : 'add'](peer)
  }

  /** Reports that the address of a missing voter has refused a connection. */
  onRefused(instanceId: InstanceId): void {
    if (this.#refusals.has(instanceId)) this.#refusals.set(instanceId, this.#env.now())
  }

  /**
   * Sets whether this node may form a new cluster. Pass false while the node is still looking for an existing cluster.
   */
  setMayBootstrap(mayBootstrap: boolean): void {
    this.#agreement.mayBootstrap = mayBootstrap
  }

  /** Unpins this guard's peer ids, so that the address book can reuse them. Call it when the node has stopped. */
  close(): void {
    this.#table.clear()
  }

  start(): void {
    this.#updateOwnRecord()
    this.#env.setTimer(randomFloat(this.#random) * this.#options.periodMs, TIMER.period, 0)
    this.#arrivalTimer = this.#env.setTimer(Math.ceil(PROBATION * this.#options.settleMs), TIMER.arrival, 0)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.arrival) {
      this.#arrivalTimer = undefined
      this.#isOnProbation = false
      return this.#arrive(true)
    }
    if (kind === TIMER.poll) {
      this.#setPollTimer(TIMER.poll)
      return this.#depart(true)
    }
    this.#env.setTimer(this.#options.periodMs, TIMER.period, 0)
    const now = this.#env.now()
    const returned = this.#table.sweep(now)
    this.#updatePresent(now)
    if (this.#minSize < this.#options.expected)
      this.#minSize = Math.max(
        this.#minSize,
        Math.min(this.#options.expected, this.#countLive(instanceIds(this.#present))),
      )
    this.#replaceCrashed(now)
    this.#agree(now)
    this.#updateOwnRecord()
    this.#votingSince = this.#record.votes.length > 0 ? Math.min(this.#votingSince, now) : Number.POSITIVE_INFINITY
    this.#updateView(now)
    // Without a majority, an instance that has ended may be a voter in a proposal that only the other side knows.
    const { missingAfterMs, forgetMs } = this.#options
    this.#table.expireEnded(this.#view.quorumStatus === 'majority' ? missingAfterMs : forgetMs, now)
    if (this.#hasLeft) return
    this.#repair(returned.length > 0, now)
    this.#heal(returned, now)
    this.#sendRequests()
    if (this.#arrivalTimer === undefined) this.#arrive(true)
  }

  onMessage(peer: PeerId, message: PartitionMessage): void {
    if (this.ignored.has(peer)) return
    if (!isValidPartitionMessage(message, this.#options.maxMembers) || !this.#counters.admits(highestCounter(message)))
      return this.#emit({ type: 'input-rejected', code: 'ERR_OUT_OF_RANGE' })
    const now = this.#env.now()
    for (const sighting of message.sightings) this.#merge(sighting, now)
    this.#table.onDirectMessage(message.from, now)
    if ('agreed' in message) this.#onConfigurations(peer, message, now)
    else this.#onSightings(peer, message)
    this.#updateViewEarly(now)
    if (this.#isOnProbation && this.#arrival === undefined && this.#isThirdNode(now)) this.#arrive(true)
  }

  onEvent(event: LayerEvent): void {
    if (event.type === 'lag') this.#onLag((event as LagEvent).ms)
    else if (event.type === 'member-joined' && this.#contacts++ < FIRST_CONTACTS)
      this.#sendRecords((event as MemberJoinedEvent).member.peer, PARTITION_TAGS.request)
  }

  checkInvariants(): void {
    this.#agreement.checkInvariants()
    this.#table.checkInvariants()
    invariant(this.#arrival === undefined || this.#arrivalTimer !== undefined, 'a request for a vote has a timer')
  }

  get #hasLeft(): boolean {
    return this.#table.hasLeft(this.#instanceId)
  }

  /**
   * Handles a process pause by aging every record by `ms`. This node must not trust its old view, because the others
   * might have removed it from the voters during the pause.
   */
  #onLag(ms: number): void {
    this.#table.age(ms)
    this.#updateOwnRecord()
    this.#updatePresent(this.#env.now())
    this.#updateView(this.#env.now())
  }

  /**
   * Returns whether `instances` includes more than `#minSize / 2` live members. Always true outside strict mode.
   * Liveness comes from the member list, because relayed heartbeats could be forged.
   */
  #hasMinSize(instances: ReadonlySet<InstanceId>): boolean {
    return !this.#owner.isStrict || 2 * this.#countLive(instances) > this.#minSize
  }

  #countLive(instances: ReadonlySet<InstanceId>): number {
    const live = this.#owner.liveInstances()
    return [...instances].filter((id) => id === this.#instanceId || live.has(id)).length
  }

  #onSightings(peer: PeerId, { tag, from }: Sightings): void {
    if (tag === PARTITION_TAGS.response) this.#links.onResponse(from)
    if (tag === PARTITION_TAGS.request) this.#sendRecords(peer, PARTITION_TAGS.response)
    const { agreed } = this.#agreement
    const isForeign = agreed.number > 0 && !agreed.members.includes(from) // its own voters may have the same number
    if (tag !== PARTITION_TAGS.more && (isForeign || this.#mayBeBehind(this.#table.record(from))))
      this.#sendConfigurations([peer], PARTITION_TAGS.configurations)
  }

  #onConfigurations(peer: PeerId, message: Configurations, now: number): void {
    const knowsAllProposals = this.#agreement.learn(message.agreed, message.proposed)
    for (const ended of knowsAllProposals ? message.ended : [])
      if (ended.instanceId !== this.#instanceId) this.#table.end(ended, now)
    if (message.tag === PARTITION_TAGS.poll) {
      this.#agreement.step()
      this.#updateOwnRecord()
      this.#sendConfigurations([peer], PARTITION_TAGS.configurations)
    }
    this.#departure?.onResponse(peer, message)
    this.#depart(false)
    if (this.#arrival !== undefined) this.#arrive(false)
  }

  /**
   * Merges an instance's record. If the record describes an earlier instance at this node's address, marks that
   * instance as ended.
   */
  #merge(sighting: AgedRecord, now: number): void {
    const { instanceId, peer, beat } = sighting.record
    if (instanceId !== this.#instanceId) {
      if (peer === this.#env.self) {
        this.#table.end({ instanceId, hasLeft: false, ageMs: 0 }, now)
        this.#predecessor = instanceId
      }
      this.#table.merge(sighting, now)
    }
    // Peers would ignore this node until it had caught up with a heartbeat that it never sent.
    else if (beat > this.#record.beat) this.#record = { ...this.#record, beat }
  }

  /** Whether this node should ask for a vote now. */
  #wantsVote(now: number): boolean {
    const { settleMs } = this.#options
    if (this.#departure !== undefined || this.#agreement.agreed.members.includes(this.#instanceId)) return false
    const mayCrashAgain = this.#predecessor !== undefined && !this.#table.hasLeft(this.#predecessor)
    return now - this.#majoritySince >= settleMs && (!mayCrashAgain || now - this.#startedAt >= settleMs)
  }

  /**
   * Whether this node is the only one besides two voters. It then skips its probation: two voters survive no crash, so
   * a third cannot make them less safe.
   */
  #isThirdNode(now: number): boolean {
    if (this.#sampler.neighbors.length !== 2 || !this.#wantsVote(now)) return false
    const others = [...this.#agreement.voters].filter((id) => id !== this.#instanceId && !this.#table.hasLeft(id))
    const present = instanceIds(this.#table.present(now))
    return others.length === 2 && present.size === 3 && others.every((id) => present.has(id))
  }

  /** Starts, advances or ends this node's request for a vote. */
  #arrive(isPollDue: boolean): void {
    const now = this.#env.now()
    const agreement = this.#agreement
    const { highest } = agreement.vote
    if (this.#wantsVote(now)) {
      this.#arrival ??= new Arrival(this.#instanceId, this.#table, agreement, this.#options.periodMs, now)
      agreement.step()
      const running = this.#wantsVote(now) ? this.#arrival.running(this.#sampler.neighbors, now) : undefined
      const isDue = !this.#isOnProbation || this.#isThirdNode(now)
      if (running !== undefined && isDue && this.#agreement.isMajority(running)) agreement.proposeUnlessVoting(running)
      agreement.step()
    }
    if (this.#arrival === undefined) return
    const isOver = !this.#wantsVote(now)
    if (isOver || isPollDue || agreement.vote.highest > highest) {
      this.#updateOwnRecord()
      this.#sendConfigurations(this.#sampler.neighbors, isOver ? PARTITION_TAGS.configurations : PARTITION_TAGS.poll)
    }
    if (isOver) this.#arrival = undefined
    else this.#arrivalTimer ??= this.#setPollTimer(TIMER.arrival)
    this.#updateViewEarly(now)
  }

  #startDeparture(): void {
    if (this.#departure !== undefined) return
    this.#departure = new Departure(this.#instanceId, this.#table, this.#agreement, this.#options, this.#env.now())
    this.#setPollTimer(TIMER.poll)
  }

  /** Sets a poll timer. Without jitter, nodes that arrive or leave together would keep sending competing proposals. */
  #setPollTimer(kind: number): TimerId {
    const delayMs = ((0.5 + randomFloat(this.#random)) * this.#options.periodMs) / POLLS_PER_PERIOD
    return this.#env.setTimer(delayMs, kind, 0)
  }

  /** Advances the graceful leave, if one is in progress. */
  #depart(isPollDue: boolean): void {
    const departure = this.#departure
    if (departure === undefined) return
    const now = this.#env.now()
    const present = this.#table.present(now).flatMap(({ peer }) => (peer === this.#env.self ? [] : peer))
    const peers = [...new Set([...present, ...this.#sampler.neighbors])]
    const { highest } = this.#agreement.vote
    if (!this.#hasLeft) {
      this.#agreement.step()
      if (departure.handOver(peers, now)) return this.leave()
      this.#agreement.step()
    }
    if (isPollDue || this.#agreement.vote.highest > highest) {
      this.#updateOwnRecord()
      this.#sendConfigurations(departure.uninformed(peers), PARTITION_TAGS.poll)
    }
    if (this.isDepartureConfirmed) this.#emit({ type: 'departed' })
  }

  #updatePresent(now: number): void {
    const { agreed, voters } = this.#agreement
    this.#present = this.#table.present(now)
    const isCandidate = (id: InstanceId): boolean => voters.has(id) || this.#table.hasLasted(id, this.#options.settleMs)
    const candidates = new Set([...instanceIds(this.#present)].filter(isCandidate))
    if (!isSameSet(candidates, this.#candidates) || agreed.number !== this.#changedNumber) this.#changedAt = now
    this.#candidates = candidates
    this.#changedNumber = agreed.number
  }

  /**
   * Proposes the candidates as the new configuration, once they have been unchanged for `settleMs`. That removes the
   * missing voters. Only the candidate with the lowest id makes the proposal. A node in a crash loop is no candidate,
   * or else lasts long enough for an {@link Arrival}, so it cannot delay the removal forever.
   */
  #agree(now: number): void {
    const instances = this.#candidates
    const isSettled = now - this.#changedAt >= this.#options.settleMs
    const isFirst = instances.has(this.#instanceId) && [...instances].every((id) => id >= this.#instanceId)
    const { agreed, proposed } = this.#agreement
    const known = proposed.length > 0 ? proposed : [agreed] // a proposal that cannot complete must be superseded
    const isKnown = known.some(({ members }) => isSameSet(new Set(members), instances))
    if (
      isSettled &&
      !this.#hasLeft &&
      isFirst &&
      !isKnown &&
      (agreed.number > 0 || this.#wantsVote(now)) &&
      this.#areNewcomersRunning(instances) &&
      this.#agreement.isMajority(instances)
    )
      this.#agreement.propose(instances)
    this.#agreement.step()
  }

  /**
   * Removes crashed voters without holding a vote, to restore a lost majority. There are three preconditions. First,
   * new nodes must have brought the cluster back to its full size. Second, every reachable node must report that the
   * missing voters refuse connections. Third, each missing voter must share a host with one of those nodes, because a
   * refusal between hosts could come from a firewall.
   */
  #replaceCrashed(now: number): void {
    const { agreed, voters } = this.#agreement
    const present = instanceIds(this.#present)
    const staying = agreed.members.filter((id) => !this.#table.hasLeft(id))
    const size = Math.max(Math.min(this.#options.expected, agreed.members.length), staying.length)
    const isReplaced = present.size >= size && !this.#agreement.isMajority(present) && !this.#hasLeft
    const missing = isReplaced ? [...voters].filter((id) => !present.has(id) && !this.#table.hasEnded(id)) : []
    this.#refusals = new Map(missing.map((id) => [id, this.#refusals.get(id) ?? Number.NEGATIVE_INFINITY]))
    for (const instanceId of missing) {
      const peer = this.#table.record(instanceId)?.peer
      const hasWitness = (at: PeerId): boolean =>
        this.#present.some((one) => this.#owner.isSameHost?.(one.peer, at) ?? true)
      if (peer !== undefined && hasWitness(peer)) this.#emit({ type: 'voter-missing', instanceId, peer })
      else this.#refusals.set(instanceId, Number.NEGATIVE_INFINITY)
    }
    const agrees = (record: InstanceRecord): boolean =>
      record.isRefused && record.agreed === agreed.number && record.instanceId >= this.#instanceId
    if (missing.length > 0 && now - this.#changedAt >= this.#options.settleMs && this.#present.every(agrees))
      this.#agreement.force(randomUint48(this.#random), present)
  }

  /** Returns whether the new members still run. A proposal that includes a crashed node can never be adopted. */
  #areNewcomersRunning(present: ReadonlySet<InstanceId>): boolean {
    const members = new Set(this.#agreement.agreed.members).add(this.#instanceId)
    const halfway = this.#changedAt + this.#options.settleMs / 2
    return [...present].every((id) => members.has(id) || this.#table.hasRunSince(id, halfway))
  }

  #updateOwnRecord(): void {
    const now = this.#env.now()
    const progress = this.#data?.()
    const { vote } = this.#agreement
    const { agreed, highest } = this.#record
    invariant(vote.agreed >= agreed && vote.highest >= highest, 'the published configuration and ballot never decrease')
    this.#record = {
      instanceId: this.#instanceId,
      peer: this.#env.self,
      beat: this.#record.beat + 1,
      ...vote,
      links: this.#links.ends(this.#present, now),
      data: progress && this.#round.state(progress, now),
      isRefused:
        this.#refusals.size > 0 && [...this.#refusals.values()].every((at) => now - at < this.#options.settleMs),
    }
    this.#table.merge({ record: this.#record, ageMs: 0 }, now)
    if (this.#hasHadMajority || this.#record.votes.length > 0) this.#reportVoters()
  }

  #reportVoters(): void {
    const { agreed, proposed } = this.#agreement
    const configurations = [agreed, ...proposed].map(({ members }) =>
      members.flatMap((id) => this.#table.record(id)?.peer ?? []),
    )
    const hasHadMajority = this.#hasHadMajority
    const text = [hasHadMajority, ...configurations].join(';')
    if (text !== this.#reportedVoters) this.#emit({ type: 'voters', configurations, hasHadMajority })
    this.#reportedVoters = text
  }

  /** Lets a node report its first majority, or its vote, before the end of the period. */
  #updateViewEarly(now: number): void {
    const { agreed } = this.#agreement
    const isVoter = agreed.members.includes(this.#instanceId)
    if (agreed.number === 0 || (this.#hasHadMajority && isVoter === this.#hasVote)) return
    this.#updatePresent(now)
    if (this.#agreement.isMajority(instanceIds(this.#present))) this.#updateView(now)
  }

  #updateView(now: number): void {
    const { agreed } = this.#agreement
    const instances = instanceIds(this.#present)
    if (!this.#agreement.isMajority(instances) || !this.#hasMinSize(instances))
      this.#majoritySince = Number.POSITIVE_INFINITY
    else if (this.#isNewAndInformed()) this.#majoritySince = Number.NEGATIVE_INFINITY
    else if (this.#majoritySince > now) this.#majoritySince = now
    if (agreed.number > 0) this.#table.onInCluster(now)
    const { members } = (agreed.number > 0 && this.#agreement.withoutMajority(instances)) || agreed
    const remaining = members.filter((instanceId) => !this.#table.hasEnded(instanceId))
    const missing = remaining
      .filter((instanceId) => !instances.has(instanceId))
      .flatMap((instanceId) => this.#table.record(instanceId)?.peer ?? [])
    const view = {
      quorumStatus: this.#quorumStatus(now, missing),
      members: remaining.length,
      missing,
      brokenLinks: findBrokenLinks(this.#present),
    }
    if (view.quorumStatus === 'majority')
      invariant(!this.#agreement.isOutnumbered(instances), 'a majority has more than half of the voters')
    const before = this.#view
    this.#view = view
    this.#hasHadMajority ||= view.quorumStatus === 'majority'
    this.#emitLinkChanges(before.brokenLinks, view.brokenLinks)
    if (view.quorumStatus !== before.quorumStatus || !isSameSet(new Set(missing), new Set(before.missing)))
      this.#emit({ type: 'partition', view })
    const hadVote = this.#hasVote
    this.#hasVote = view.quorumStatus === 'majority' && agreed.members.includes(this.#instanceId)
    if (this.#hasVote !== hadVote) this.#emit({ type: 'vote' })
  }

  /**
   * Returns whether this node may skip the `settleMs` delay. To skip it, the node must never have had a majority, and
   * must know every configuration that its peers know.
   */
  #isNewAndInformed(): boolean {
    if (this.#hasHadMajority || this.#agreement.agreed.number === 0) return false
    return this.#present.every((record) => this.#agreement.knowsAllOf(record))
  }

  /**
   * Returns the quorum status. Losing the majority takes effect immediately; regaining it takes effect after
   * `settleMs`. A new node can learn who the voters are before it has received their heartbeats. Unless it knows that a
   * voter is missing, it waits `settleMs` for them before it reports a minority.
   */
  #quorumStatus(now: number, missing: readonly PeerId[]): QuorumStatus {
    const { settleMs } = this.#options
    if (this.#agreement.agreed.number === 0) return 'forming'
    if (now - this.#majoritySince >= settleMs) return 'majority'
    const isNew = this.#view.quorumStatus === 'forming'
    return isNew && missing.length === 0 && now - this.#changedAt < settleMs ? 'forming' : 'minority'
  }

  #emitLinkChanges(before: readonly BrokenLink<PeerId>[], after: readonly BrokenLink<PeerId>[]): void {
    const emitMissingFrom = (
      some: readonly BrokenLink<PeerId>[],
      others: readonly BrokenLink<PeerId>[],
      isBroken: boolean,
    ): void => {
      for (const link of some) {
        if (!others.some((other) => isSameLink(link, other))) this.#emit({ type: 'link-broken', link, isBroken })
      }
    }
    emitMissingFrom(before, after, false)
    emitMissingFrom(after, before, true)
  }

  #repair(hasReturned: boolean, now: number): void {
    const progress = this.#data?.()
    const request = progress && this.#round.step(hasReturned, progress, now)
    if (request !== undefined) this.#emit(request)
  }

  #heal(returned: readonly ReturnedMember[], now: number): void {
    if (returned.length > 0) {
      this.#healing ??= new Healing(now)
      this.#healing.addReturned(returned, now)
    }
    const healing = this.#healing
    if (healing === undefined) return
    const { members } = this.#agreement.agreed
    for (const progress of healing.step(this.#present, members, this.#round.number, now, this.#table.missing(now)))
      this.#emit({ type: 'healing', ...progress })
    const isRegainingMajority = this.#view.quorumStatus === 'minority' && this.#majoritySince <= now
    if ((!healing.isComplete || isRegainingMajority) && healing.age(now) < this.#options.healingTimeoutMs) return
    this.#healing = undefined
    this.#emit({ type: 'healed', report: healing.report() })
  }

  /**
   * Sends heartbeat requests to one random peer and to one unresponsive peer. Occasionally also sends a request to a
   * missing member. Members that are about to count as missing are all asked, because their period may be longer.
   */
  #sendRequests(): void {
    const { periodMs, missingAfterMs } = this.#options
    const staleAt = this.#env.now() - Math.max(missingAfterMs - 3 * periodMs, 1.5 * periodMs)
    const stale = this.#present.filter(({ instanceId }) => !this.#table.hasRunSince(instanceId, staleAt))
    const missing = this.#table.missing(this.#env.now())
    const sampled = missing[randomInt(this.#random, missing.length + this.#present.length)]
    const peers = new Set([...this.#sampler.sample(1), this.#links.next(this.#record.links), sampled?.peer])
    for (const { peer } of stale) peers.add(peer)
    for (const peer of peers) {
      if (peer === undefined || peer === this.#env.self) continue
      const target = this.#present.find((record) => record.peer === peer)
      if (target !== undefined) this.#links.onRequest(target.instanceId)
      this.#sendRecords(peer, PARTITION_TAGS.request)
    }
  }

  /** Sends all records to a peer, starting with this node's own. */
  #sendRecords(peer: PeerId, tag: Sightings['tag']): void {
    if (this.#sampler.includes?.(peer) === false) return // the membership layer must find it first
    const others = this.#table.sightings(this.#env.now()).filter(({ record }) => record.instanceId !== this.#instanceId)
    const sightings = [{ record: this.#record, ageMs: 0 }, ...others]
    for (let at = 0; at < sightings.length; at += MAX_SIGHTINGS) {
      const part = sightings.slice(at, at + MAX_SIGHTINGS)
      const message = { tag: at === 0 ? tag : PARTITION_TAGS.more, from: this.#instanceId, sightings: part }
      this.#env.send(peer, message, 'datagram')
    }
  }

  /**
   * Returns whether a peer may be out of date. That is the case if the peer lacks the latest configuration or has not
   * voted on a proposal. It is also the case after a voter's instance has ended, because the peer might not have heard
   * of that.
   */
  #mayBeBehind(record: Pick<InstanceRecord, 'agreed' | 'votes'> | undefined): boolean {
    const { agreed, proposed, voters } = this.#agreement
    if ((record?.agreed ?? 0) < agreed.number || proposed.some(({ id }) => record?.votes.includes(id) !== true))
      return true
    return this.#table.ended(voters, this.#env.now()).length > 0
  }

  #sendConfigurations(peers: readonly PeerId[], tag: Configurations['tag']): void {
    const { agreed, proposed, voters } = this.#agreement
    const from = this.#instanceId
    const newcomers = this.#table
      .sightings(this.#env.now())
      .filter(({ record: { instanceId: id } }) => id !== from && voters.has(id) && !agreed.members.includes(id))
    const sightings = [{ record: this.#record, ageMs: 0 }, ...newcomers].slice(0, MAX_SIGHTINGS)
    const ended = this.#table.ended(new Set([from, ...voters]), this.#env.now())
    const message: Configurations = { tag, from, sightings, agreed, proposed, ended }
    for (const peer of peers)
      if (this.#sampler.includes?.(peer) !== false) this.#env.send(peer, message, packetChannel(this.#env, message))
  }

  #emit(event: PartitionGuardEvent): void {
    this.#env.emit(event)
  }
}

function instanceIds(records: readonly InstanceRecord[]): Set<InstanceId> {
  return new Set(records.map(({ instanceId }) => instanceId))
}

function isSameSet<T>(a: ReadonlySet<T>, b: ReadonlySet<T>): boolean {
  return a.size === b.size && [...a].every((one) => b.has(one))
}

function isSameLink(a: BrokenLink<PeerId>, b: BrokenLink<PeerId>): boolean {
  return a.from === b.from && a.to === b.to && a.isOneWay === b.isOneWay
}
