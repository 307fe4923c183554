import { randomInt, randomUint48, randomFloat } from '../../../base/rng.ts'
import { StepLimit } from '../../../base/step-limit.ts'
import type { PeerPins } from '../../../core/address-book.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent, LagEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { ConfigurationAgreement } from './agreement.ts'
import type { BrokenLink, PartitionGuardEvent, PartitionView, QuorumStatus } from './events.ts'
import { Healing } from './healing.ts'
import { highestCounter, isValidPartitionMessage, MAX_COUNTER, MAX_ENDED, MAX_SIGHTINGS } from './validate.ts'
import { findBrokenLinks, LinkMonitor } from './link-monitor.ts'
import {
  type Configurations,
  type DataState,
  type InstanceId,
  type InstanceRecord,
  PARTITION_TAGS,
  type PartitionMessage,
  type RepairProgress,
  type Sightings,
} from './messages.ts'
import { mayWrite } from './may-write.ts'
import { type PartitionOptions, partitionOptions, type PartitionSetup } from './options.ts'
import { type ReturnedMember, InstanceTable } from './instance-table.ts'

/** The number of periods within which two connected nodes exchange at least one message, even with heavy loss. */
const LINK_SILENCE_PERIODS = 10

/**
 * Determines whether this node is in the majority of its cluster.
 *
 * Nodes relay each other's heartbeats, so a member is present if any path reaches it. The present members are compared
 * with the last agreed configuration, and the policy decides what a minority may do. The guard also reports broken
 * links between present members, and the progress of healing when missing members return. See README.md for sources and
 * limitations.
 *
 * @example
 * const createGuard = (setup: PartitionSetup) => new PartitionGuard(env, sampler, setup)
 */
export class PartitionGuard implements Layer<PartitionMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<PartitionMessage>
  readonly #sampler: PeerSampler
  readonly #options: PartitionOptions
  readonly #data: (() => RepairProgress) | undefined
  readonly #random: () => number
  readonly #instanceId: InstanceId
  readonly #table: InstanceTable
  readonly #agreement: ConfigurationAgreement
  readonly #links: LinkMonitor
  readonly #ended: InstanceId[] = []
  #record: InstanceRecord
  #present: readonly InstanceRecord[] = []
  #changedAt = 0
  /** The start of the current uninterrupted majority. */
  #majoritySince = Number.POSITIVE_INFINITY
  #view: PartitionView = { quorumStatus: 'forming', members: 0, missing: [], brokenLinks: [] }
  #healing: Healing | undefined
  #round = 0
  /** When this node stops working on the current repair round. */
  #roundEndsAt = Number.NEGATIVE_INFINITY
  #rejected = 0
  readonly #counters = new StepLimit()

  /**
   * @param data - Returns the progress of the work that `repair` events ask for. Without it, healing has only the
   *   membership phase.
   * @param pins - Needed where peer ids are reassigned, as they are in a node.
   * @throws {OptionError} If an option is invalid.
   */
  constructor(
    env: Env<PartitionMessage>,
    sampler: PeerSampler,
    options: PartitionSetup,
    data?: () => RepairProgress,
    pins?: PeerPins,
  ) {
    this.#env = env
    this.#sampler = sampler
    this.#options = partitionOptions(options)
    this.#data = data
    this.#random = () => env.random()
    this.#instanceId = randomUint48(this.#random)
    this.#table = new InstanceTable(this.#options, pins)
    this.#agreement = new ConfigurationAgreement(this.#instanceId, this.#options.expected, this.#table)
    this.#links = new LinkMonitor(this.#instanceId, this.#table, LINK_SILENCE_PERIODS * this.#options.periodMs)
    this.#record = {
      ...{ instanceId: this.#instanceId, peer: env.self, beat: 0, ended: [], agreed: 0, highest: 0 },
      ...{ votes: [], links: [], data: undefined },
    }
  }

  /** This node's view of cluster connectivity. */
  get view(): PartitionView {
    return this.#view
  }

  /** Whether the policy currently allows this node to write. */
  get mayWrite(): boolean {
    return mayWrite(this.#options.policy, this.#view)
  }

  /** The number of invalid messages that were dropped. */
  get rejected(): number {
    return this.#rejected
  }

  /**
   * Announces that this node is leaving, so that peers do not count it as missing. Call it before the lower layers
   * leave.
   */
  leave(): void {
    this.#ended.push(this.#instanceId)
    this.#updateOwnRecord()
    const sightings = [{ record: this.#record, ageMs: 0 }]
    const leaveMessage: Sightings = { tag: PARTITION_TAGS.more, from: this.#instanceId, sightings }
    for (const { peer } of this.#present) if (peer !== this.#env.self) this.#env.send(peer, leaveMessage, 'datagram')
  }

  /**
   * Removes the missing members from the configuration, on an operator's request. Otherwise a cluster that permanently
   * loses half of its members stays a minority. If the missing members are still running, there may be two majorities
   * until they reconnect.
   */
  removeMissing(): void {
    this.#agreement.force(randomUint48(this.#random), instanceIds(this.#present))
  }

  /** Releases the pinned peer ids. Call it when the node has stopped. */
  close(): void {
    this.#table.clear()
  }

  start(): void {
    this.#updateOwnRecord()
    this.#env.setTimer(randomFloat(this.#random) * this.#options.periodMs, 0, 0)
  }

  onTimer(): void {
    this.#env.setTimer(this.#options.periodMs, 0, 0)
    const now = this.#env.now()
    const returned = this.#table.sweep(now)
    this.#updatePresent(now)
    this.#agree(now)
    this.#updateOwnRecord()
    this.#updateView(now)
    this.#repair(returned.length > 0, now)
    this.#heal(returned, now)
    this.#sendRequests()
  }

  onMessage(from: PeerId, message: PartitionMessage): void {
    if (!isValidPartitionMessage(message, this.#options.maxMembers) || !this.#counters.admits(highestCounter(message)))
      this.#rejected++
    else if (message.tag === PARTITION_TAGS.configurations) this.#agreement.learn(message.agreed, message.proposed)
    else this.#onSightings(from, message)
  }

  /**
   * Ages all records after a local pause, during which the others may have agreed on a configuration without this node.
   */
  onEvent(event: LayerEvent): void {
    if (event.type !== 'lag') return
    this.#table.age((event as LagEvent).ms)
    this.#updateOwnRecord()
    this.#updatePresent(this.#env.now())
    this.#updateView(this.#env.now())
  }

  #onSightings(peer: PeerId, { tag, from, sightings }: Sightings): void {
    const now = this.#env.now()
    for (const { record, ageMs } of sightings) {
      if (record.instanceId !== this.#instanceId) this.#merge(record, ageMs, now)
      // Peers would ignore this node until it had caught up with a heartbeat that it never sent.
      else if (record.beat > this.#record.beat) this.#record = { ...this.#record, beat: record.beat }
    }
    this.#table.onDirectMessage(from, now)
    if (tag === PARTITION_TAGS.response) this.#links.onResponse(from)
    if (tag === PARTITION_TAGS.request) this.#sendRecords(peer, PARTITION_TAGS.response)
    if (tag !== PARTITION_TAGS.more) this.#sendConfigurations(peer, this.#table.record(from))
  }

  /** Merges a record. Another instance at this node's address must have stopped, which only this node can know. */
  #merge(record: InstanceRecord, ageMs: number, now: number): void {
    this.#table.merge({ record, ageMs }, now)
    if (record.peer === this.#env.self && !this.#ended.includes(record.instanceId)) this.#ended.push(record.instanceId)
    if (this.#ended.length > this.#options.maxMembers + MAX_ENDED) this.#ended.shift()
  }

  #updatePresent(now: number): void {
    const present = this.#table.present(now)
    if (!isSameSet(instanceIds(present), instanceIds(this.#present))) this.#changedAt = now
    this.#present = present
  }

  /**
   * Once the present set has been stable for `settleMs`, the instance with the lowest id proposes it as the
   * configuration.
   */
  #agree(now: number): void {
    const instances = instanceIds(this.#present)
    const isSettled = now - this.#changedAt >= this.#options.settleMs
    const isFirst = this.#present.every(({ instanceId }) => instanceId >= this.#instanceId)
    const known = [this.#agreement.agreed, ...this.#agreement.proposed]
    const isKnown = known.some(({ members }) => isSameSet(new Set(members), instances))
    if (
      isSettled &&
      isFirst &&
      !isKnown &&
      this.#haveNewcomersLasted(instances) &&
      this.#agreement.isMajority(instances)
    )
      this.#agreement.propose(randomUint48(this.#random), instances)
    this.#agreement.step()
  }

  /**
   * A newcomer that crashed at once stays present for `missingAfterMs`. A proposal with several of them could be neither
   * adopted nor abandoned, and would leave the others without a majority.
   */
  #haveNewcomersLasted(present: ReadonlySet<InstanceId>): boolean {
    const members = new Set(this.#agreement.agreed.members).add(this.#instanceId)
    const halfway = this.#changedAt + this.#options.settleMs / 2
    return [...present].every((id) => members.has(id) || this.#table.hasRunSince(id, halfway))
  }

  #updateOwnRecord(): void {
    const now = this.#env.now()
    this.#record = {
      ...{
        instanceId: this.#instanceId,
        peer: this.#env.self,
        beat: this.#record.beat + 1,
        ended: this.#ended.slice(-MAX_ENDED),
      },
      ...this.#agreement.vote,
      ...{ links: this.#links.ends(this.#present, now), data: this.#dataState() },
    }
    this.#table.merge({ record: this.#record, ageMs: 0 }, now)
  }

  #updateView(now: number): void {
    const { agreed } = this.#agreement
    const instances = instanceIds(this.#present)
    if (!this.#agreement.isMajority(instances)) this.#majoritySince = Number.POSITIVE_INFINITY
    else if (this.#majoritySince > now) this.#majoritySince = now
    const remaining = agreed.members.filter((instanceId) => !this.#table.hasEnded(instanceId))
    const missing = remaining
      .filter((instanceId) => !instances.has(instanceId))
      .flatMap((instanceId) => this.#table.record(instanceId)?.peer ?? [])
    const view = {
      quorumStatus: this.#quorumStatus(now),
      members: remaining.length,
      missing,
      brokenLinks: findBrokenLinks(this.#present),
    }
    const before = this.#view
    this.#view = view
    this.#emitLinkChanges(before.brokenLinks, view.brokenLinks)
    if (view.quorumStatus !== before.quorumStatus || !isSameSet(new Set(missing), new Set(before.missing)))
      this.#emit({ type: 'partition', view })
  }

  /** Losing the majority takes effect immediately; gaining it takes effect after `settleMs`. */
  #quorumStatus(now: number): QuorumStatus {
    if (this.#agreement.agreed.number === 0) return 'forming'
    return now - this.#majoritySince >= this.#options.settleMs ? 'majority' : 'minority'
  }

  #emitLinkChanges(before: readonly BrokenLink[], after: readonly BrokenLink[]): void {
    const emitMissingFrom = (some: readonly BrokenLink[], others: readonly BrokenLink[], isBroken: boolean): void => {
      for (const link of some) {
        if (!others.some((other) => isSameLink(link, other))) this.#emit({ type: 'link-broken', link, isBroken })
      }
    }
    emitMissingFrom(before, after, false)
    emitMissingFrom(after, before, true)
  }

  /** A present member that the lower layers have not readmitted yet counts as unrepaired: it may have data. */
  #dataState(): DataState | undefined {
    const progress = this.#data?.()
    if (progress === undefined) return undefined
    const awaited = this.#present.filter(
      ({ peer }) => peer !== this.#env.self && this.#sampler.includes?.(peer) === false,
    )
    return { ...progress, round: this.#round, unrepaired: progress.unrepaired + awaited.length }
  }

  /** Starts a repair round when a member returns, or follows another node into one. */
  #repair(hasReturned: boolean, now: number): void {
    const { data } = this.#record
    if (data === undefined) return
    const latest = Math.max(this.#round, ...this.#present.map((record) => record.data?.round ?? 0))
    const isNewRound = hasReturned || latest > this.#round
    if (isNewRound) {
      this.#round = Math.min(hasReturned ? latest + 1 : latest, MAX_COUNTER - 1)
      this.#roundEndsAt = now + this.#options.healingTimeoutMs
    }
    if (isNewRound || (data.unverified > 0 && now < this.#roundEndsAt)) this.#emit({ type: 'repair', isNewRound })
  }

  #heal(returned: readonly ReturnedMember[], now: number): void {
    if (returned.length > 0) {
      this.#healing ??= new Healing(now)
      this.#healing.addReturned(returned, now)
    }
    const healing = this.#healing
    if (healing === undefined) return
    for (const progress of healing.step(this.#present, this.#agreement.agreed.members, this.#round, now))
      this.#emit({ type: 'healing', ...progress })
    if (!healing.isComplete && healing.age(now) < this.#options.healingTimeoutMs) return
    this.#healing = undefined
    this.#emit({ type: 'healed', report: healing.report() })
  }

  /** Sends requests to a random peer, to a peer that has not responded, and occasionally to a missing member. */
  #sendRequests(): void {
    const missing = this.#table.missing(this.#env.now())
    const sampled = missing[randomInt(this.#random, missing.length + this.#present.length)]
    const peers = new Set([...this.#sampler.sample(1), this.#links.next(this.#record.links), sampled?.peer])
    for (const peer of peers) {
      if (peer === undefined || peer === this.#env.self) continue
      const target = this.#present.find((record) => record.peer === peer)
      if (target !== undefined) this.#links.onRequest(target.instanceId)
      this.#sendRecords(peer, PARTITION_TAGS.request)
    }
  }

  /** Sends all records to a peer, starting with this node's own. */
  #sendRecords(
    peer: PeerId,
    tag: typeof PARTITION_TAGS.request | typeof PARTITION_TAGS.response | typeof PARTITION_TAGS.more,
  ): void {
    const others = this.#table.sightings(this.#env.now()).filter(({ record }) => record.instanceId !== this.#instanceId)
    const sightings = [{ record: this.#record, ageMs: 0 }, ...others]
    for (let at = 0; at < sightings.length; at += MAX_SIGHTINGS) {
      const part = sightings.slice(at, at + MAX_SIGHTINGS)
      this.#env.send(
        peer,
        { tag: at === 0 ? tag : PARTITION_TAGS.more, from: this.#instanceId, sightings: part },
        'datagram',
      )
    }
  }

  /** Sends the configurations to a peer that lacks the latest one or has not voted on a proposal. */
  #sendConfigurations(peer: PeerId, record: InstanceRecord | undefined): void {
    const { agreed, proposed } = this.#agreement
    const isBehind =
      (record?.agreed ?? 0) < agreed.number || proposed.some(({ id }) => record?.votes.includes(id) !== true)
    if (!isBehind) return
    const message: Configurations = { tag: PARTITION_TAGS.configurations, agreed, proposed }
    this.#env.send(peer, message, packetChannel(this.#env, message))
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

function isSameLink(a: BrokenLink, b: BrokenLink): boolean {
  return a.from === b.from && a.to === b.to && a.isOneWay === b.isOneWay
}
