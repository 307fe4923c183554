import { below, uint48, unit } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event, LagEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { PARTITION_TAGS } from '../../../core/tags.ts'
import { Agreement } from './agreement.ts'
import type { CutLink, PartitionGuardEvent, PartitionView, Standing } from './events.ts'
import { Healing } from './healing.ts'
import { isSound, MAX_ENDED, MAX_SIGHTINGS } from './is-sound.ts'
import { cutLinks, Links } from './links.ts'
import type { Configurations, DataState, Life, PartitionMessage, Row, Sightings } from './messages.ts'
import { mayWrite } from './may-write.ts'
import { type PartitionOptions, partitionOptions, type PartitionSetup } from './options.ts'
import { type Returned, Roster } from './roster.ts'

/** Periods in which two who talk to one another hear something, also where much is lost. */
const HEARING_PERIODS = 10

/**
 * Knows whether this node is with the majority of its cluster. Everybody's heartbeats are passed on, so that whoever is
 * reached over anybody is there; the present are held against the last configuration that all agreed on. What a node may do
 * in a minority is up to its policy. Links that are cut between the present are named, and when the missing come back, the
 * healing is told phase by phase. Sources and limits: README.md.
 */
export class PartitionGuard implements Layer<PartitionMessage> {
  readonly hears: readonly string[] = []
  readonly #env: Env<PartitionMessage>
  readonly #sampler: PeerSampler
  readonly #options: PartitionOptions
  readonly #data: (() => DataState) | undefined
  readonly #random: () => number
  readonly #life: Life
  readonly #roster: Roster
  readonly #agreement: Agreement
  readonly #links: Links
  readonly #ended: Life[] = []
  #row: Row
  #present: readonly Row[] = []
  #changedAt = 0
  /** Since when there is a majority without a break. */
  #majoritySince = Number.POSITIVE_INFINITY
  #view: PartitionView = { standing: 'forming', members: 0, missing: [], cuts: [] }
  #healing: Healing | undefined
  #refused = 0

  /**
   * @param data how far this node's data has healed; without it a healing ends with the membership
   * @throws OptionError
   */
  constructor(env: Env<PartitionMessage>, sampler: PeerSampler, options: PartitionSetup, data?: () => DataState) {
    this.#env = env
    this.#sampler = sampler
    this.#options = partitionOptions(options)
    this.#data = data
    this.#random = () => env.random()
    this.#life = uint48(this.#random)
    this.#roster = new Roster(this.#options)
    this.#agreement = new Agreement(this.#life, this.#options.expected, this.#roster)
    this.#links = new Links(this.#life, this.#roster, HEARING_PERIODS * this.#options.periodMs)
    this.#row = {
      ...{ life: this.#life, peer: env.self, beat: 0, ended: [], agreed: 0, highest: 0 },
      ...{ votes: [], links: [], data: undefined },
    }
  }

  /** What this node knows of the cluster's unity. */
  get view(): PartitionView {
    return this.#view
  }

  /** Whether the policy lets this node write now. */
  get mayWrite(): boolean {
    return mayWrite(this.#options.policy, this.#view)
  }

  /** Messages that made no sense and were thrown away. */
  get refused(): number {
    return this.#refused
  }

  /** This node goes, and tells everybody, so that nobody misses it. Call it before the layers below leave. */
  leave(): void {
    this.#ended.push(this.#life)
    this.#write()
    const sightings = [{ row: this.#row, ageMs: 0 }]
    const farewell: Sightings = { tag: PARTITION_TAGS.more, from: this.#life, sightings }
    for (const { peer } of this.#present) if (peer !== this.#env.self) this.#env.send(peer, farewell, 'datagram')
  }

  /**
   * An operator's word that whoever is missing will not come back. Without it half of a cluster that lost the other half
   * stays a minority for ever. If the others do live, there may be two majorities until all meet.
   */
  giveUpMissing(): void {
    this.#agreement.impose(uint48(this.#random), livesOf(this.#present))
  }

  start(): void {
    this.#write()
    this.#env.setTimer(unit(this.#random) * this.#options.periodMs, 0, 0)
  }

  onTimer(): void {
    this.#env.setTimer(this.#options.periodMs, 0, 0)
    const now = this.#env.now()
    const returned = this.#roster.sweep(now)
    this.#look(now)
    this.#agree(now)
    this.#write()
    this.#judge(now)
    this.#heal(returned, now)
    this.#ask()
  }

  onMessage(from: PeerId, message: PartitionMessage): void {
    if (!isSound(message, this.#options.maxMembers)) this.#refused++
    else if (message.tag === PARTITION_TAGS.configurations) this.#agreement.learn(message.agreed, message.proposed)
    else this.#onSightings(from, message)
  }

  /** Who has not run for long knows nothing of the others: they may have agreed without it. */
  onEvent(event: Event): void {
    if (event.type !== 'lag') return
    this.#roster.age((event as LagEvent).ms)
    this.#write()
    this.#look(this.#env.now())
    this.#judge(this.#env.now())
  }

  #onSightings(peer: PeerId, { tag, from, sightings }: Sightings): void {
    const now = this.#env.now()
    for (const sighting of sightings)
      if (sighting.row.life !== this.#life) this.#take(sighting.row, sighting.ageMs, now)
    this.#roster.hear(from, now)
    if (tag === PARTITION_TAGS.answer) this.#links.onAnswer(from)
    if (tag === PARTITION_TAGS.ask) this.#tell(peer, PARTITION_TAGS.answer)
    if (tag !== PARTITION_TAGS.more) this.#teach(peer, this.#roster.row(from))
  }

  /** Another process at this address was an earlier one: it has ended, and only we can know. */
  #take(row: Row, ageMs: number, now: number): void {
    this.#roster.take({ row, ageMs }, now)
    if (row.peer === this.#env.self && !this.#ended.includes(row.life)) this.#ended.push(row.life)
  }

  /** Who is there now. */
  #look(now: number): void {
    const present = this.#roster.present(now)
    if (!isSameSet(livesOf(present), livesOf(this.#present))) this.#changedAt = now
    this.#present = present
  }

  /** The present become the configuration once they have stayed the same for a while; one of them proposes it. */
  #agree(now: number): void {
    const lives = livesOf(this.#present)
    const isSettled = now - this.#changedAt >= this.#options.settleMs
    const isFirst = this.#present.every(({ life }) => life >= this.#life)
    const known = [this.#agreement.agreed, ...this.#agreement.proposed]
    const isKnown = known.some(({ members }) => isSameSet(new Set(members), lives))
    if (isSettled && isFirst && !isKnown && this.#agreement.isMajority(lives))
      this.#agreement.propose(uint48(this.#random), lives)
    this.#agreement.step()
  }

  /** Writes this node's row anew. */
  #write(): void {
    const now = this.#env.now()
    this.#row = {
      ...{ life: this.#life, peer: this.#env.self, beat: this.#row.beat + 1, ended: this.#ended.slice(-MAX_ENDED) },
      ...this.#agreement.vote,
      ...{ links: this.#links.ends(this.#present, now), data: this.#data?.() },
    }
    this.#roster.take({ row: this.#row, ageMs: 0 }, now)
  }

  #judge(now: number): void {
    const { agreed } = this.#agreement
    const lives = livesOf(this.#present)
    if (!this.#agreement.isMajority(lives)) this.#majoritySince = Number.POSITIVE_INFINITY
    else if (this.#majoritySince > now) this.#majoritySince = now
    const left = agreed.members.filter((life) => !this.#roster.hasEnded(life))
    const missing = left.filter((life) => !lives.has(life)).flatMap((life) => this.#roster.row(life)?.peer ?? [])
    const view = { standing: this.#standing(now), members: left.length, missing, cuts: cutLinks(this.#present) }
    const before = this.#view
    this.#view = view
    this.#tellCuts(before.cuts, view.cuts)
    if (view.standing !== before.standing || !isSameSet(new Set(missing), new Set(before.missing)))
      this.#emit({ type: 'partition', view })
  }

  /** Whoever loses the majority knows it at once; who wins it waits whether it lasts. */
  #standing(now: number): Standing {
    if (this.#agreement.agreed.number === 0) return 'forming'
    return now - this.#majoritySince >= this.#options.settleMs ? 'majority' : 'minority'
  }

  #tellCuts(before: readonly CutLink[], after: readonly CutLink[]): void {
    const tellNew = (some: readonly CutLink[], others: readonly CutLink[], isCut: boolean): void => {
      for (const link of some) {
        if (!others.some((other) => isSameLink(link, other))) this.#emit({ type: 'link-cut', link, isCut })
      }
    }
    tellNew(before, after, false)
    tellNew(after, before, true)
  }

  #heal(returned: readonly Returned[], now: number): void {
    if (returned.length > 0) {
      this.#healing ??= new Healing(now)
      this.#healing.welcome(returned, now)
    }
    const healing = this.#healing
    if (healing === undefined) return
    for (const progress of healing.step(this.#present, this.#agreement.agreed.members, now))
      this.#emit({ type: 'healing', ...progress })
    if (!healing.isComplete && healing.age(now) < this.#options.healingLimitMs) return
    this.#healing = undefined
    this.#emit({ type: 'healed', report: healing.report() })
  }

  /** Asks somebody, somebody who has not answered, and now and then one who is missing, in case it is there again. */
  #ask(): void {
    const missing = this.#roster.missing(this.#env.now())
    const drawn = missing[below(this.#random, missing.length + this.#present.length)]
    const peers = new Set([...this.#sampler.sample(1), this.#links.next(this.#row.links), drawn?.peer])
    for (const peer of peers) {
      if (peer === undefined || peer === this.#env.self) continue
      const asked = this.#present.find((row) => row.peer === peer)
      if (asked !== undefined) this.#links.onAsk(asked.life)
      this.#tell(peer, PARTITION_TAGS.ask)
    }
  }

  /** Tells a peer of everybody; of this node first, and in the first message. */
  #tell(
    peer: PeerId,
    tag: typeof PARTITION_TAGS.ask | typeof PARTITION_TAGS.answer | typeof PARTITION_TAGS.more,
  ): void {
    const others = this.#roster.sightings(this.#env.now()).filter(({ row }) => row.life !== this.#life)
    const sightings = [{ row: this.#row, ageMs: 0 }, ...others]
    for (let at = 0; at < sightings.length; at += MAX_SIGHTINGS) {
      const part = sightings.slice(at, at + MAX_SIGHTINGS)
      this.#env.send(peer, { tag: at === 0 ? tag : PARTITION_TAGS.more, from: this.#life, sightings: part }, 'datagram')
    }
  }

  /** Tells one who does not know the last configuration, or has not voted on what is voted on. */
  #teach(peer: PeerId, row: Row | undefined): void {
    const { agreed, proposed } = this.#agreement
    const isBehind = (row?.agreed ?? 0) < agreed.number || proposed.some(({ id }) => row?.votes.includes(id) !== true)
    if (!isBehind) return
    const message: Configurations = { tag: PARTITION_TAGS.configurations, agreed, proposed }
    this.#env.send(peer, message, packetChannel(this.#env, message))
  }

  #emit(event: PartitionGuardEvent): void {
    this.#env.emit(event)
  }
}

function livesOf(rows: readonly Row[]): Set<Life> {
  return new Set(rows.map(({ life }) => life))
}

function isSameSet<T>(a: ReadonlySet<T>, b: ReadonlySet<T>): boolean {
  return a.size === b.size && [...a].every((one) => b.has(one))
}

function isSameLink(a: CutLink, b: CutLink): boolean {
  return a.from === b.from && a.to === b.to && a.isOneWay === b.isOneWay
}
