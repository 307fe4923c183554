import { randomFloat, randomInt, StepLimit } from 'hearsay-common'
import type { PeerPins } from '../../../core/address-book.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LagEvent, LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { MemberJoinedEvent, PeerSampler } from '../../../core/ports.ts'
import type { BrokenLink, PartitionMonitorEvent } from './events.ts'
import { Healing } from './healing.ts'
import { InstanceTable, type ReturnedMember } from './instance-table.ts'
import { findBrokenLinks, LinkMonitor } from './link-monitor.ts'
import {
  type AgedRecord,
  type InstanceId,
  type InstanceRecord,
  PARTITION_TAGS,
  type PartitionMessage,
  type RepairProgress,
  type Standing,
} from './messages.ts'
import type { PartitionOptions } from './options.ts'
import { RepairRound } from './repair-round.ts'
import { highestBeat, isValidPartitionMessage, MAX_SIGHTINGS } from './validate.ts'

/**
 * A link counts as broken after this many periods without a message. The number is high enough to rule out heavy packet
 * loss.
 */
const LINK_SILENCE_PERIODS = 10
/** A new node immediately contacts the first members that it discovers, up to this number. */
const FIRST_CONTACTS = 3

/** The node services that a {@link PartitionMonitor} needs. */
export interface MonitorOwner {
  readonly instance: InstanceId
  /** Required if peer ids can be reassigned, as they are in production. */
  readonly pins?: PeerPins
  standing(): Standing
  /** Returns the time since a quorum last confirmed this node's majority, in milliseconds. */
  majorityAgeMs(): number
  /** Returns the progress of this node's data repair. */
  progress(): RepairProgress
}

/**
 * Finds the missing members and the broken links, and reports the progress of healing when missing members return. Nodes
 * relay each other's heartbeats, so a member is present if any path reaches it. See README.md.
 */
export class PartitionMonitor implements Layer<PartitionMessage> {
  readonly eventTypes: readonly string[] = ['member-joined']
  /** The links between present members that were broken in the last period. */
  brokenLinks: readonly BrokenLink<PeerId>[] = []
  readonly #env: Env<PartitionMessage, PartitionMonitorEvent>
  readonly #sampler: PeerSampler
  readonly #options: PartitionOptions
  readonly #owner: MonitorOwner
  readonly #table: InstanceTable
  readonly #links: LinkMonitor
  readonly #round: RepairRound
  readonly #beats = new StepLimit()
  /** This node's heartbeat. It is at least as high as any that a peer has relayed for this instance. */
  #beat = 0
  /** It is set from the return of a member until the `healed` event. */
  #healing: Healing | undefined
  #contacts = 0

  constructor(
    env: Env<PartitionMessage, PartitionMonitorEvent>,
    sampler: PeerSampler,
    options: PartitionOptions,
    owner: MonitorOwner,
  ) {
    this.#env = env
    this.#sampler = sampler
    this.#options = options
    this.#owner = owner
    this.#table = new InstanceTable(options, owner.pins)
    this.#links = new LinkMonitor(owner.instance, this.#table, LINK_SILENCE_PERIODS * options.periodMs)
    this.#round = new RepairRound(this.#table, (peer) => this.#isMember(peer), options)
  }

  /** The records of the instances with a recent heartbeat. From the start on, that includes this one. */
  get present(): InstanceRecord[] {
    return this.#table.present(this.#env.now())
  }

  /** The missing members, apart from those that this node's majority has gone on without. */
  get missing(): PeerId[] {
    return this.#table.awaited(this.#env.now()).map(({ peer }) => peer)
  }

  /** Stops counting an instance that has left gracefully, or counts it again if it is a live member after all. */
  setLeft(instanceId: InstanceId, hasLeft: boolean): void {
    if (hasLeft && instanceId !== this.#owner.instance) this.#table.onLeft(instanceId)
    else this.#table.onJoined(instanceId)
  }

  /** Publishes this node's record anew. Call it when its standing has changed. */
  publish(): void {
    const now = this.#env.now()
    const standing = this.#owner.standing()
    const record: InstanceRecord = {
      instanceId: this.#owner.instance,
      peer: this.#env.self,
      beat: ++this.#beat,
      ...standing,
      links: this.#links.ends(this.present, now),
      data: this.#round.state(this.#owner.progress(), now),
    }
    if (standing.isFormed) this.#table.onInCluster(now)
    this.#table.merge({ record, ageMs: 0 }, now)
  }

  /** Unpins the peer ids, so that the address book can reuse them. Call it when the node has stopped. */
  close(): void {
    this.#table.clear()
  }

  start(): void {
    this.publish()
    this.#env.setTimer(randomFloat(() => this.#env.random()) * this.#options.periodMs, 0, 0)
  }

  onTimer(): void {
    const now = this.#env.now()
    this.#env.setTimer(this.#options.periodMs, 0, 0)
    this.publish()
    const returned = this.#table.sweep(now, now - this.#owner.majorityAgeMs(), (peer) => this.#isMember(peer))
    this.#updateLinks()
    this.#env.emit({ type: 'presence' })
    const request = this.#round.step(returned.length > 0, this.#owner.progress(), now)
    if (request !== undefined) this.#env.emit(request)
    this.#heal(returned, now)
    this.#sendRequests(now)
  }

  onMessage(peer: PeerId, message: PartitionMessage): void {
    if (!isValidPartitionMessage(message) || !this.#beats.admits(highestBeat(message)))
      return this.#env.emit({ type: 'input-rejected', code: 'ERR_OUT_OF_RANGE' })
    const { tag, from, sightings } = message
    const now = this.#env.now()
    const hasNewcomer = sightings.some(({ record }) => this.#table.record(record.instanceId) === undefined)
    for (const sighting of sightings) this.#merge(sighting, now)
    this.#table.onDirectMessage(from, now)
    if (tag === PARTITION_TAGS.response) this.#links.onResponse(from)
    if (tag === PARTITION_TAGS.request) this.#sendRecords(peer, PARTITION_TAGS.response)
    // A node without a majority does not wait for the end of the period to find out that it has one.
    if (hasNewcomer || !this.#owner.standing().hasMajority) this.#env.emit({ type: 'presence' })
  }

  onEvent(event: LayerEvent): void {
    if (event.type === 'lag') this.#onLag((event as LagEvent).ms)
    else if (event.type === 'member-joined' && this.#contacts++ < FIRST_CONTACTS)
      this.#sendRecords((event as MemberJoinedEvent).member.peer, PARTITION_TAGS.request)
  }

  checkInvariants(): void {
    this.#table.checkInvariants()
  }

  /** After a pause of this process, its records of the others are older than its clock says. */
  #onLag(ms: number): void {
    this.#table.age(ms)
    this.publish()
    this.#env.emit({ type: 'presence' })
  }

  #isMember(peer: PeerId): boolean {
    return peer === this.#env.self || this.#sampler.includes?.(peer) !== false
  }

  #merge(sighting: AgedRecord, now: number): void {
    const { instanceId, peer, beat } = sighting.record
    const isPredecessor = peer === this.#env.self
    // Peers would ignore this node until it had caught up with a heartbeat that it never sent.
    if (instanceId === this.#owner.instance) this.#beat = Math.max(this.#beat, beat)
    else if (!isPredecessor) this.#table.merge(sighting, now)
  }

  #updateLinks(): void {
    const before = this.brokenLinks
    this.brokenLinks = findBrokenLinks(this.present)
    for (const link of linksNotIn(before, this.brokenLinks))
      this.#env.emit({ type: 'link-broken', link, isBroken: false })
    for (const link of linksNotIn(this.brokenLinks, before))
      this.#env.emit({ type: 'link-broken', link, isBroken: true })
  }

  #heal(returned: readonly ReturnedMember[], now: number): void {
    if (returned.length > 0) {
      this.#healing ??= new Healing(now)
      this.#healing.addReturned(returned, now)
    }
    const healing = this.#healing
    if (healing === undefined) return
    for (const progress of healing.step(this.present, this.#round.number, now, this.#table.missing(now)))
      this.#env.emit({ type: 'healing', ...progress })
    if (!healing.isComplete && healing.age(now) < this.#options.healingTimeoutMs) return
    this.#healing = undefined
    this.#env.emit({ type: 'healed', report: healing.report() })
  }

  /**
   * Sends heartbeat requests to one random peer and to one unresponsive peer. Occasionally also sends a request to a
   * missing member. Members that are about to count as missing are all asked, because their period may be longer.
   */
  #sendRequests(now: number): void {
    const { periodMs, missingAfterMs } = this.#options
    const staleMs = Math.max(missingAfterMs - 3 * periodMs, 1.5 * periodMs)
    const present = this.#table.sightings(now)
    const missing = this.#table.missing(now)
    const sampled = missing[randomInt(() => this.#env.random(), missing.length + present.length)]
    const unresponsive = this.#links.next(this.#table.record(this.#owner.instance)?.links ?? [])
    const peers = new Set([...this.#sampler.sample(1), unresponsive, sampled?.peer])
    for (const { record, ageMs } of present) if (ageMs > staleMs) peers.add(record.peer)
    for (const peer of peers) {
      if (peer === undefined || peer === this.#env.self) continue
      const target = present.findLast(({ record }) => record.peer === peer) // a predecessor may still be present
      if (target !== undefined) this.#links.onRequest(target.record.instanceId)
      this.#sendRecords(peer, PARTITION_TAGS.request)
    }
  }

  /** Sends the present records to a peer, starting with this node's own. */
  #sendRecords(peer: PeerId, tag: PartitionMessage['tag']): void {
    if (!this.#isMember(peer)) return // the membership layer must find it first
    const from = this.#owner.instance
    const own = this.#table.record(from)
    const others = this.#table.sightings(this.#env.now()).filter(({ record }) => record.instanceId !== from)
    const sightings = own === undefined ? others : [{ record: own, ageMs: 0 }, ...others]
    for (let at = 0; at < sightings.length; at += MAX_SIGHTINGS) {
      const part = sightings.slice(at, at + MAX_SIGHTINGS)
      this.#env.send(peer, { tag: at === 0 ? tag : PARTITION_TAGS.more, from, sightings: part }, 'datagram')
    }
  }
}

function linksNotIn(some: readonly BrokenLink<PeerId>[], others: readonly BrokenLink<PeerId>[]): BrokenLink<PeerId>[] {
  const isSame = (a: BrokenLink<PeerId>, b: BrokenLink<PeerId>): boolean =>
    a.from === b.from && a.to === b.to && a.isOneWay === b.isOneWay
  return some.filter((link) => !others.some((other) => isSame(link, other)))
}
