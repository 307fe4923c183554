import { randomInt } from 'hearsay-common'
import type { Env, PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../packages/hearsay/src/core/event.ts'
import type { Layer } from '../../packages/hearsay/src/core/layer.ts'
import type { MembershipEvent, MemberView, NeighborEvent, Peers } from '../../packages/hearsay/src/core/ports.ts'
import type { Contacts } from '../../packages/hearsay/src/replication/overlay/protocol/contacts.ts'

/** Options for {@link Participants}. */
export interface ParticipantsOptions {
  /** Returns whether a member participates. Default: every member does. */
  readonly isParticipant?: (member: MemberView) => boolean
  /**
   * Whether to report every participant as a neighbor to the layers above, which forms a full mesh for small clusters.
   * Default `false`, for use below a separate overlay layer.
   */
  readonly areNeighbors?: boolean
}

/**
 * Implements {@link Peers} for a stack that is assembled by hand, as in a simulation. (On a node, the kernel provides
 * that port.) It sits below the layers that use it so that it sees membership events first. It sends no messages.
 *
 * @example
 * const participants = new Participants(env)
 */
export class Participants implements Layer, Contacts, Peers {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-updated', 'member-gone']
  readonly #env: Env
  readonly #options: ParticipantsOptions
  readonly #peers: PeerId[] = []
  readonly #entries = new Map<PeerId, { readonly name: string; index: number }>()
  /** Keyed by member name, because a member can reappear at a different address. */
  readonly #peersByName = new Map<string, PeerId>()

  constructor(env: Env, options: ParticipantsOptions = {}) {
    this.#env = env
    this.#options = options
  }

  /** The number of alive or suspected participants, including this node. */
  get liveCount(): number {
    return this.#peers.length + 1
  }

  get neighbors(): readonly PeerId[] {
    return this.#peers
  }

  nameOf(peer: PeerId): string | undefined {
    return this.#entries.get(peer)?.name
  }

  peerOf(name: string): PeerId | undefined {
    return this.#peersByName.get(name)
  }

  includes(peer: PeerId): boolean {
    return this.#entries.has(peer)
  }

  randomLive(): PeerId | undefined {
    return this.#peers[randomInt(() => this.#env.random(), this.#peers.length)]
  }

  sample(count: number): PeerId[] {
    if (count >= this.#peers.length) return [...this.#peers]
    const sampled = new Set<PeerId>()
    while (sampled.size < count) sampled.add(this.randomLive() as PeerId)
    return [...sampled]
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {}

  onEvent(event: LayerEvent): void {
    const memberEvent = event as MembershipEvent
    if (memberEvent.type === 'member-gone') this.#remove(this.peerOf(memberEvent.member.node))
    else if (memberEvent.type === 'member-joined' || memberEvent.type === 'member-updated')
      this.#update(memberEvent.member)
  }

  #update(member: MemberView): void {
    const { node, peer } = member
    const isParticipant = peer !== this.#env.self && this.#options.isParticipant?.(member) !== false
    if (isParticipant && peer === this.peerOf(node)) return
    this.#remove(this.peerOf(node))
    this.#remove(peer) // a new name on an old address replaces the old member
    if (!isParticipant) return
    this.#peersByName.set(node, peer)
    this.#entries.set(peer, { name: node, index: this.#peers.push(peer) - 1 })
    this.#emitNeighborEvent(peer, true)
  }

  #remove(peer: PeerId | undefined): void {
    const entry = peer === undefined ? undefined : this.#entries.get(peer)
    if (peer === undefined || entry === undefined) return
    this.#entries.delete(peer)
    this.#peersByName.delete(entry.name)
    const last = this.#peers.pop() as PeerId
    const moved = this.#entries.get(last)
    if (moved !== undefined) {
      this.#peers[entry.index] = last
      moved.index = entry.index
    }
    this.#emitNeighborEvent(peer, false)
  }

  #emitNeighborEvent(peer: PeerId, isUp: boolean): void {
    if (this.#options.areNeighbors !== true) return
    const event: NeighborEvent = { type: 'neighbor', peer, isUp }
    this.#env.emit(event)
  }
}
