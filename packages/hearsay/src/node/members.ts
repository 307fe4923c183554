import { DurationHistogram, isVisitor } from 'hearsay-common'
import { decodeTags } from '../codec/index.ts'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import { type MembershipEvent, type TransportEvent } from '../core/ports.ts'
import { type SerfEvent, type SerfMember, type SerfMemberEvent } from '../membership/serf/events.ts'
import { LANES } from '../membership/serf/lanes.ts'
import type { Finding } from '../transport/ports.ts'
import type { Member, MemberStatus, MembershipStats } from './api.ts'
import type { MemberDirectory } from './directory.ts'
import type { EventDispatcher } from './event-dispatcher.ts'
import { formatInstance, readLocation, readTrailer, withoutTrailer } from './metadata.ts'
import type { Mounted } from './plugin.ts'
import type { Swim } from '../membership/swim/swim.ts'
import type { Serf } from '../membership/serf/serf.ts'

type MembershipLayers = { readonly swim: Mounted<Swim, MembershipEvent>; readonly serf: Mounted<Serf, SerfEvent> }

/** The member list that applications see. This class also turns the membership layer's events into node events. */
export class Members {
  readonly #layers: MembershipLayers
  readonly #book: AddressBook
  readonly #directory: MemberDirectory
  readonly #events: EventDispatcher
  readonly #isRelayed: (name: string) => boolean
  /**
   * A cache of the `Member` objects given to the application. Each object is frozen, and is reused until that member
   * changes.
   */
  readonly #views = new Map<string, { readonly member: Member; readonly meta: Uint8Array; readonly peer: PeerId }>()
  /** The name of the most recent member at each address, by peer id. */
  readonly #names: (string | undefined)[] = []
  /**
   * The names of the failed members that were restored from the snapshot. They appear in the member list, but their
   * events are withheld until they join, so that every member's first event is a `join`.
   */
  readonly #unannounced = new Set<string>()
  readonly #roundTrips = new DurationHistogram()

  constructor(
    layers: MembershipLayers,
    book: AddressBook,
    directory: MemberDirectory,
    events: EventDispatcher,
    isRelayed: (name: string) => boolean,
  ) {
    this.#layers = layers
    this.#book = book
    this.#directory = directory
    this.#events = events
    this.#isRelayed = isRelayed
    const { swim, serf } = layers
    for (const type of ['join', 'leave', 'fail', 'update', 'reap'] as const) serf.on(type, (e) => this.#onChange(e))
    serf.on('address-retained', ({ peer }) => book.pin(peer))
    serf.on('address-released', ({ peer }) => book.unpin(peer))
    swim.on('address-retained', ({ peer }) => book.pin(peer))
    swim.on('address-released', ({ peer }) => book.unpin(peer))
    swim.on('member-suspected', ({ member, from }) => this.#emitAbout(member.node, 'suspect', { from }))
    swim.on('member-refuted', ({ member }) => this.#emitAbout(member.node, 'refute', {}))
    swim.on('name-conflict', ({ member, claimant }) => this.#onConflict(member.node, book.describe(claimant)))
    swim.on('transport', (event) => this.#onTransport(event))
    swim.on('self-refuted', ({ incarnation }) => events.dispatch({ type: 'selfRefute', incarnation }))
    swim.on('health', ({ score }) => events.dispatch({ type: 'health', score }))
    swim.on('probed', ({ rttMs }) => this.#roundTrips.add(rttMs))
    swim.on('admission-restricted', () => {
      const advice = this.#advise('a partition, or a sender that invents members')
      const message = `many members have never answered this node, so members now count only once they do: ${advice}`
      events.warn({ code: 'ERR_UNPROVEN_MEMBERS', message })
    })
    swim.on('incompatible', ({ peer, reason }) => {
      const message = `rejected a member list: ${reason}`
      events.warn({ code: 'ERR_PROTOCOL_MISMATCH', message, peer: book.describe(peer) })
    })
  }

  /** Returns all members, including this node, sorted by name. Visitors are left out. */
  all(): readonly Member[] {
    const rows = [...this.#layers.serf.layer.members()].filter(({ node }) => !isVisitor(node))
    const members = rows.map((row) => this.#toMember(row))
    return members.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0))
  }

  find(name: string): Member | undefined {
    const row = this.#layers.serf.layer.member(name)
    return row === undefined ? undefined : this.#toMember(row)
  }

  peerOf(name: string): PeerId | undefined {
    return this.#layers.serf.layer.member(name)?.peer
  }

  /**
   * Returns the name of the member at an address. If several members have the address, prefers a live one, then the
   * newest.
   */
  nameOf(peer: PeerId): string | undefined {
    let name = this.#directory.nameAt(peer)
    if (name === undefined) for (const row of this.#layers.serf.layer.members()) if (row.peer === peer) name = row.node
    return name
  }

  /** Returns the name of the last member to use the address `peer`. Runs in constant time. */
  nameAt(peer: PeerId): string | undefined {
    return this.#names[peer] ?? this.#directory.nameAt(peer)
  }

  stats(): MembershipStats {
    const swim = this.#layers.swim.layer
    const { suspicions, refutations, probes, failedProbes } = swim.counters
    return {
      health: swim.health,
      incarnation: swim.incarnation,
      liveMembers: swim.liveCount,
      knownMembers: swim.memberCount,
      queuedBroadcasts: swim.queuedBroadcasts,
      queues: {
        members: swim.queuedIn(LANES.members),
        intents: swim.queuedIn(LANES.intents),
        queries: swim.queuedIn(LANES.queries),
        events: swim.queuedIn(LANES.events),
      },
      clocks: this.#layers.serf.layer.clocks,
      suspicions,
      refutations,
      probes,
      failedProbes,
      roundTrips: this.#roundTrips.stats,
    }
  }

  /** Unpins the members' addresses. This matters on a virtual network, where all nodes share one address book. */
  close(): void {
    for (const { peer } of this.#layers.serf.layer.members()) this.#book.unpin(peer)
  }

  #onChange({ type, member: row, previousPeer, isRestored }: SerfMemberEvent): void {
    if (isRestored) this.#unannounced.add(row.node)
    const isAnnounced = type === 'join' || !this.#unannounced.has(row.node)
    if (type === 'join' || type === 'reap') this.#unannounced.delete(row.node)
    if (type === 'reap') this.#release(row.node, row.peer)
    else if (type === 'join' && previousPeer !== row.peer) {
      this.#book.pin(row.peer) // so that the address book does not reuse the peer id
      if (previousPeer !== undefined) this.#release(row.node, previousPeer)
    }
    if (type === 'join') {
      while (this.#names.length < row.peer) this.#names.push(undefined) // a gap would turn the array into a hash table
      this.#names[row.peer] = row.node
    }
    const member = this.#toMember(row, this.#events.isObserved(type))
    if (type === 'reap') this.#views.delete(member.name)
    if (isAnnounced && !member.self && !isVisitor(member.name)) this.#events.dispatch({ type, member })
  }

  #release(name: string, peer: PeerId): void {
    if (this.#names[peer] === name) this.#names[peer] = undefined
    this.#directory.forget(name, peer)
    this.#book.unpin(peer)
  }

  #emitAbout(name: string, type: string, details: object): Member | undefined {
    const member = isVisitor(name) ? undefined : this.find(name)
    if (member !== undefined) this.#events.dispatch({ type, member, ...details })
    return member
  }

  #onConflict(name: string, claimant: string): void {
    if (this.#emitAbout(name, 'conflict', { claimant })?.self !== true) return
    const { code, message, advice } = describeNameConflict(name, claimant)
    this.#events.warn({ code, message: `${message}: ${advice}`, peer: claimant })
  }

  /**
   * Returns advice for an unstable cluster. The advice always suggests a crashing process as a possible cause, because
   * a crash loop has the same symptoms as a network fault. It suggests `networkFaults` only if some member has a
   * non-loopback address.
   */
  #advise(networkFaults: string): string {
    const isLocal = this.all().every(({ address }) => /^(127\.|\[::1\])/.test(address))
    return `look for a process that keeps crashing${isLocal ? ' or is overloaded' : `, ${networkFaults}`}`
  }

  #onTransport({ member: { node: name }, transport, isUp }: TransportEvent): void {
    const member = this.#emitAbout(name, 'transport', { transport, isUp })
    if (member === undefined || isUp || this.#isRelayed(name)) return // a relayed member has a warning of its own
    const [blocked, working] =
      transport === 'datagram' ? ['datagrams (UDP)', 'streams (TCP)'] : ['streams (TCP)', 'datagrams (UDP)']
    const message = `${blocked} do not reach ${name}, but ${working} do: ${this.#advise('a firewall, or packet loss')}`
    this.#events.warn({ code: 'ERR_TRANSPORT_DOWN', message, peer: member.address })
  }

  /**
   * Returns the frozen `Member` object for an entry in Serf's member table.
   * @param isKept - Whether to cache a newly built object.
   */
  #toMember(row: SerfMember, isKept = true): Member {
    const swim = this.#layers.swim.layer
    const cached = this.#views.get(row.node)
    const live = swim.find(row.node)
    const status: MemberStatus = row.status === 'alive' && live?.state === 'suspect' ? 'suspect' : row.status
    const incarnation = live?.incarnation ?? row.incarnation
    const transports = swim.transportsTo(row.peer)
    const old = cached?.member
    const isSame =
      old !== undefined &&
      cached?.meta === row.meta &&
      cached.peer === row.peer &&
      old.status === status &&
      old.incarnation === incarnation &&
      old.statusLtime === row.statusLtime &&
      old.versions === row.versions &&
      old.transports.datagram === transports.datagram &&
      old.transports.stream === transports.stream
    if (isSame) return old
    const address = this.#book.describe(row.peer)
    const trailer = readTrailer(row.meta)
    const location = trailer && readLocation(trailer.location)
    const member: Member = Object.freeze({
      name: row.node,
      instance: trailer && formatInstance(trailer.instance),
      address,
      host: this.#book.hostOf(row.peer),
      port: Number(address.slice(address.lastIndexOf(':') + 1)),
      region: location?.region || undefined,
      zone: location?.zone || undefined,
      status,
      tags: Object.freeze(readTags(row.meta)),
      incarnation,
      versions: Object.freeze(row.versions),
      statusLtime: row.statusLtime,
      transports: Object.freeze(transports),
      self: row.node === swim.node,
    })
    if (isKept || cached !== undefined) this.#views.set(row.node, { member, meta: row.meta, peer: row.peer })
    return member
  }
}

/** Describes another node that has this node's name. */
export function describeNameConflict(name: string, address: string): Finding {
  const advice =
    'if that is a previous instance of this node, the name is reclaimed once it is declared failed; otherwise rename one of them; workers of PM2 or node:cluster need neither name nor HEARSAY_NAME'
  return { code: 'ERR_NAME_CONFLICT', message: `${address} is also named ${name}`, advice }
}

/** Decodes untrusted member metadata. Malformed metadata yields no tags. */
function readTags(meta: Uint8Array): Record<string, string> {
  try {
    return decodeTags(withoutTrailer(meta))
  } catch {
    return {}
  }
}
