import { isVisitor, listNames, type NodeWarning, randomInt, sameBytes } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type {
  MemberGoneEvent,
  MemberJoinedEvent,
  MemberLocation,
  MemberUpdatedEvent,
  MemberView,
} from '../core/ports.ts'
import type { Protocol } from '../core/protocol.ts'
import type { Finding } from '../transport/ports.ts'
import { TUNNEL_PROTOCOL } from '../transport/tunnel-protocol.ts'
import type { ProtocolStatus } from './api.ts'
import { NO_LOCATION } from './location.ts'
import { type ProtocolSupport, readLocation, readProtocols, readTrailer, supportOf, type Trailer } from './metadata.ts'
import type { ProtocolPeers } from './plugin.ts'

/** Reports that a member has joined, changed or departed. Emitted only for members that support the protocol. */
export type PeerEvent = MemberJoinedEvent | MemberGoneEvent | MemberUpdatedEvent

/** The services that a {@link MemberDirectory} needs from its node. */
export interface DirectoryOwner {
  readonly self: PeerId
  readonly location: MemberLocation
  random(): number
  /** Returns the failure detector's record of a member. */
  find(name: string): MemberView | undefined
  /** Called after the layers have been notified that an instance is gone. */
  onGone(peer: PeerId, hasLeft: boolean): void
  warn(warning: NodeWarning): void
}

/** One run of a hearsay node, from its start to its exit. */
interface Instance {
  readonly name: string
  readonly peer: PeerId
  readonly id: number
  readonly location: MemberLocation
  /**
   * Whether the instance can receive messages over hearsay's tunnel protocol. Becomes false if a non-hearsay member
   * takes the instance's address.
   */
  isReceiver: boolean
  /** The instance's protocol group. Set only while the instance is the live member at its address. */
  group: Group | undefined
  /** The position in `group.peers`. */
  index: number
}

/** A set of live members that advertise the same protocols. */
interface Group {
  readonly advertised: Uint8Array
  /** Whether a quarantine separates this node from the group's members. */
  readonly isExcluded: boolean
  readonly hasVisitors: boolean
  readonly isReceiver: boolean
  /** The negotiated version of each mounted protocol, by id. */
  readonly versions: ReadonlyMap<number, number>
  /** The protocols that this node cannot use with the group. Maps each protocol id to the reason. */
  readonly mismatches: ReadonlyMap<number, string>
  readonly peers: PeerId[]
}

const MISMATCH_ADVICE = 'run compatible versions of the plugin on all members, and give each protocol its own id'

/**
 * Tracks the member instance at each address, and the protocols that it speaks.
 *
 * The failure detector sometimes lists two live members at the same address. The layers then see only the newer member,
 * unless the older member proves that it is still running.
 */
export class MemberDirectory {
  readonly exclusionListeners: ((peer: PeerId) => void)[] = []
  readonly #owner: DirectoryOwner
  readonly #mounted: { readonly protocol: Protocol; readonly notify: (event: PeerEvent) => void }[] = []
  /** Maps each peer id to the latest instance at that address, whether or not the instance is live. */
  readonly #byPeer: (Instance | undefined)[] = []
  /** A cache of the instances that have sent traffic. */
  readonly #senders = new Map<number, Instance>()
  /** Live members that have lost their address or instance id to another member. */
  readonly #displaced = new Map<string, Instance>()
  readonly #excluded = new Set<string>()
  #groups: readonly Group[] = []
  /** Increases with every change, so that views can cache their lists. */
  #revision = 0

  constructor(owner: DirectoryOwner) {
    this.#owner = owner
  }

  /**
   * Registers a protocol, and returns a live view of the members that speak it. Call this method before the first
   * member is added.
   */
  register(protocol: Protocol, notify: (event: PeerEvent) => void): ProtocolPeers {
    this.#mounted.push({ protocol, notify })
    return new ProtocolView(this, protocol.id, this.#owner)
  }

  get revision(): number {
    return this.#revision
  }

  /** Handles a member that has joined or changed its metadata. */
  onAlive(member: MemberView): void {
    if (member.peer === this.#owner.self) return
    const trailer = readTrailer(member.meta)
    const current = this.#liveAt(member.peer)
    const latest = this.#byPeer[member.peer]
    if (trailer === undefined && latest !== undefined) latest.isReceiver = false
    const isSameName = current?.name === member.node
    if (isSameName && current.id === trailer?.instance)
      return this.#notify(current.group as Group, { type: 'member-updated', member })
    this.#displaced.delete(member.node)
    // the layers keep state by instance id, so a second member that claims a live id waits until the first is gone
    const holder = trailer && this.#byPeer.find((other) => other?.id === trailer.instance && other.group !== undefined)
    if (holder !== undefined && holder.name !== member.node && holder !== current)
      return void this.#displaced.set(member.node, {
        ...holder,
        name: member.node,
        peer: member.peer,
        group: undefined,
      })
    if (current !== undefined && (isSameName || trailer !== undefined)) {
      if (!isSameName) this.#displaced.set(current.name, current)
      this.#remove(current, { ...(this.#owner.find(current.name) ?? member), state: 'dead' })
    }
    if (trailer !== undefined) this.#add(member, trailer)
  }

  /** Handles a member that has failed or left. */
  onGone(member: MemberView): void {
    this.#displaced.delete(member.node)
    const current = this.#liveAt(member.peer)
    if (current?.name !== member.node) return
    this.#remove(current, member)
    const next = [...this.#displaced.values()].find(({ peer, id }) => peer === member.peer || id === current.id)
    if (next !== undefined) this.#restore(next)
  }

  /** Implements `PluginMembership.exclude`. */
  exclude(name: string, isExcluded: boolean): void {
    if (isExcluded) this.#excluded.add(name)
    else this.#excluded.delete(name)
    const member = this.#owner.find(name)
    const instance = member && this.#liveAt(member.peer)
    if (member === undefined || instance?.name !== name || instance.group?.isExcluded === isExcluded) return
    const before = this.#leaveGroup(instance)
    const after = this.#groupFor(before.advertised, name)
    instance.group = after
    instance.index = after.peers.push(instance.peer) - 1
    if (isExcluded) this.#notify(before, { type: 'member-gone', member: { ...member, state: 'dead' } }, after)
    else this.#notify(after, { type: 'member-joined', member }, before)
    if (isExcluded) for (const listener of this.exclusionListeners) listener(member.peer)
  }

  /**
   * Returns whether a quarantine separates this node from the member at an address. If several members have used the
   * address, the latest one counts.
   */
  isExcluded(peer: PeerId): boolean {
    const instance = this.#byPeer[peer]
    return instance !== undefined && this.#excluded.has(instance.name)
  }

  /** Forgets the instance of a member that has been removed from the member list. */
  forget(name: string, peer: PeerId): void {
    const instance = this.#byPeer[peer]
    if (instance?.name !== name || instance.group !== undefined) return
    this.#byPeer[peer] = undefined
    this.#senders.delete(instance.id)
  }

  /** Returns the instance id of the live member at an address. */
  instanceAt(peer: PeerId): number | undefined {
    return this.#liveAt(peer)?.id
  }

  /** Implements `Directory.receiverAt`. */
  receiverAt(peer: PeerId): number | undefined {
    const instance = this.#byPeer[peer]
    return instance?.isReceiver === true ? instance.id : undefined
  }

  /** Returns the name of the live member at an address. */
  nameAt(peer: PeerId): string | undefined {
    return this.#liveAt(peer)?.name
  }

  /** Returns the location of the member that most recently used an address. The address can be this node's own. */
  locationAt(peer: PeerId): MemberLocation {
    return peer === this.#owner.self ? this.#owner.location : (this.#byPeer[peer]?.location ?? NO_LOCATION)
  }

  /** Returns a live instance's address if {@link findSender} has cached it. */
  knownSender(id: number): PeerId | undefined {
    const instance = this.#senders.get(id)
    return instance?.group === undefined ? undefined : instance.peer
  }

  /**
   * Looks up the sender of authenticated traffic by its instance id. The instance may be live or failed.
   * @param mayRestore - Whether to give the instance its address back if another member has taken that address.
   */
  findSender(id: number, mayRestore = true): { readonly peer: PeerId; readonly isLive: boolean } | undefined {
    let instance = this.#senders.get(id)
    if (instance === undefined) {
      // only one: restoring it displaces another member, which may claim the same id
      const displaced = [...this.#displaced.values()].find((other) => other.id === id)
      if (displaced !== undefined && mayRestore) this.#restore(displaced)
      const matches = this.#byPeer.filter((other) => other?.id === id)
      instance = matches.find((other) => other?.group !== undefined) ?? matches[0]
      if (instance === undefined) return undefined
      this.#senders.set(id, instance)
    }
    return { peer: instance.peer, isLive: instance.group !== undefined }
  }

  /** Returns the protocol version that this node has negotiated with the live member at an address. */
  versionOf(peer: PeerId, protocol: number): number | undefined {
    return this.#byPeer[peer]?.group?.versions.get(protocol)
  }

  /** Returns the live members that speak a protocol. The returned array can change later. */
  peersOf(protocol: number): readonly PeerId[] {
    const lists = this.#groups.filter(({ versions }) => versions.has(protocol)).map(({ peers }) => peers)
    return lists.length === 1 ? (lists[0] as PeerId[]) : ([] as PeerId[]).concat(...lists) // flat() is far slower
  }

  /** Returns the names of the live members that are incompatible with this node on the given protocol. */
  incompatible(protocol: number): string[] {
    return this.#names((group) => group.mismatches.has(protocol))
  }

  /** Implements `node.protocols()`. */
  status(): ProtocolStatus[] {
    return this.#mounted.map(({ protocol: { name, id, version } }) => ({
      name,
      id,
      version,
      compatible: this.#names((group) => group.versions.has(id)),
      incompatible: this.incompatible(id),
      missing: this.#names((group) => !group.versions.has(id) && !group.mismatches.has(id) && !group.isExcluded),
    }))
  }

  findings(): Finding[] {
    return this.#groups.flatMap((group) => {
      if (group.mismatches.size === 0) return []
      const members = listNames(
        this.#names((other) => other === group),
        3,
      )
      return { code: 'ERR_PROTOCOL_MISMATCH', message: describeMismatches(members, group), advice: MISMATCH_ADVICE }
    })
  }

  #liveAt(peer: PeerId): Instance | undefined {
    const instance = this.#byPeer[peer]
    return instance?.group === undefined ? undefined : instance
  }

  #restore({ name }: Instance): void {
    const member = this.#owner.find(name)
    if (member !== undefined) this.onAlive(member)
  }

  #add(member: MemberView, { instance: id, location, protocols }: Trailer): void {
    const { node: name, peer } = member
    const group = this.#groupFor(protocols, name)
    const previous = this.#byPeer[peer]
    if (previous !== undefined) this.#senders.delete(previous.id)
    while (this.#byPeer.length < peer) this.#byPeer.push(undefined) // a gap would turn the array into a hash table
    const index = group.peers.push(peer) - 1
    const { isReceiver } = group
    this.#byPeer[peer] = { name, peer, id, location: readLocation(location), isReceiver, group, index }
    this.#senders.delete(id)
    this.#revision++
    if (group.mismatches.size > 0) {
      const message = `${describeMismatches(name, group)}: ${MISMATCH_ADVICE}`
      this.#owner.warn({ code: 'ERR_PROTOCOL_MISMATCH', message, peer: name })
    }
    this.#notify(group, { type: 'member-joined', member })
  }

  #remove(instance: Instance, member: MemberView): void {
    this.#notify(this.#leaveGroup(instance), { type: 'member-gone', member: { ...member, node: instance.name } })
    this.#owner.onGone(instance.peer, member.state === 'left')
  }

  #leaveGroup(instance: Instance): Group {
    const group = instance.group as Group
    const last = group.peers.pop() as PeerId
    if (last !== instance.peer) {
      group.peers[instance.index] = last
      ;(this.#byPeer[last] as Instance).index = instance.index
    }
    if (group.peers.length === 0) this.#groups = this.#groups.filter((other) => other !== group)
    instance.group = undefined
    this.#revision++
    return group
  }

  #notify({ versions }: Group, event: PeerEvent, except?: Group): void {
    for (const { protocol, notify } of this.#mounted)
      if (versions.has(protocol.id) && except?.versions.has(protocol.id) !== true) notify(event)
  }

  #groupFor(advertised: Uint8Array, name: string): Group {
    const isExcluded = this.#excluded.has(name)
    const hasVisitors = isVisitor(name)
    const known = this.#groups.find(
      (group) =>
        group.isExcluded === isExcluded && group.hasVisitors === hasVisitors && sameBytes(group.advertised, advertised),
    )
    if (known !== undefined) return known
    const remote = readProtocols(advertised)
    const versions = new Map<number, number>()
    const mismatches = new Map<number, string>()
    for (const { protocol } of this.#mounted) {
      const theirs = remote.get(protocol.id)
      if (theirs === undefined || (isExcluded && protocol.bypassesQuarantine !== true)) continue
      if (hasVisitors && protocol.excludesVisitors === true) continue
      const mismatch = findMismatch(protocol, theirs)
      if (mismatch === undefined) versions.set(protocol.id, Math.min(protocol.version, theirs.version))
      else mismatches.set(protocol.id, mismatch)
    }
    const group = {
      advertised,
      isExcluded,
      hasVisitors,
      isReceiver: remote.has(TUNNEL_PROTOCOL.id),
      versions,
      mismatches,
      peers: [],
    }
    this.#groups = [...this.#groups, group]
    return group
  }

  #names(matches: (group: Group) => boolean): string[] {
    const peers = this.#groups.filter(matches).flatMap((group) => group.peers)
    return peers.map((peer) => this.nameAt(peer) as string).sort()
  }
}

/** The live members that speak one protocol. */
class ProtocolView implements ProtocolPeers {
  readonly #directory: MemberDirectory
  readonly #protocol: number
  readonly #owner: DirectoryOwner
  readonly #random = (): number => this.#owner.random()
  #peers: readonly PeerId[] = []
  #revision = 0

  constructor(directory: MemberDirectory, protocol: number, owner: DirectoryOwner) {
    this.#directory = directory
    this.#protocol = protocol
    this.#owner = owner
  }

  get neighbors(): readonly PeerId[] {
    if (this.#revision !== this.#directory.revision) {
      this.#revision = this.#directory.revision
      this.#peers = this.#directory.peersOf(this.#protocol)
    }
    return this.#peers
  }

  get incompatible(): readonly string[] {
    return this.#directory.incompatible(this.#protocol)
  }

  get liveCount(): number {
    return this.neighbors.length + 1
  }

  includes(peer: PeerId): boolean {
    return this.versionOf(peer) !== undefined
  }

  versionOf(peer: PeerId): number | undefined {
    return this.#directory.versionOf(peer, this.#protocol)
  }

  instanceOf(peer: PeerId): number | undefined {
    return this.includes(peer) ? this.#directory.instanceAt(peer) : undefined
  }

  locationOf(peer: PeerId): MemberLocation {
    return this.#directory.locationAt(peer)
  }

  randomLive(): PeerId | undefined {
    const peers = this.neighbors
    return peers.length === 0 ? undefined : peers[randomInt(this.#random, peers.length)]
  }

  sample(count: number): PeerId[] {
    if (count >= this.neighbors.length) return [...this.neighbors]
    const sampled = new Set<PeerId>()
    while (sampled.size < count) sampled.add(this.randomLive() as PeerId)
    return [...sampled]
  }

  nameOf(peer: PeerId): string | undefined {
    return this.includes(peer) ? this.#directory.nameAt(peer) : undefined
  }

  peerOf(name: string): PeerId | undefined {
    const peer = this.#owner.find(name)?.peer
    return peer !== undefined && this.nameOf(peer) === name ? peer : undefined
  }
}

function findMismatch(protocol: Protocol, theirs: ProtocolSupport): string | undefined {
  const ours = supportOf(protocol)
  if (ours.nameHash !== theirs.nameHash)
    return `id ${protocol.id} is "${protocol.name}" here, but another protocol there`
  if (ours.minVersion <= theirs.version && theirs.minVersion <= ours.version) return undefined
  return `"${protocol.name}" has ${describeVersions(ours)} here, but ${describeVersions(theirs)} there`
}

function describeVersions({ minVersion, version }: ProtocolSupport): string {
  return minVersion === version ? `version ${version}` : `versions ${minVersion} to ${version}`
}

function describeMismatches(members: string, { mismatches }: Group): string {
  return `cannot use every protocol with ${members} (${[...mismatches.values()].join('; ')})`
}
