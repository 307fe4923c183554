import { randomInt } from '../../base/rng.ts'
import type { Env, PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { Layer } from '../../core/layer.ts'
import type { MembershipEvent, MemberView, NeighborEvent, PeerSampler } from '../../core/ports.ts'
import type { Contacts } from './contacts.ts'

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
 * Tracks the live members that participate in a feature, so that the layers above know which peers they can contact. It
 * sits below those layers so that it sees membership events first. It sends no messages.
 *
 * @example
 * const participants = new Participants(env)
 */
export class Participants implements Layer, Contacts, PeerSampler {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-updated', 'member-gone']
  readonly #env: Env
  readonly #options: ParticipantsOptions
  readonly #peers: PeerId[] = []
  readonly #indexes = new Map<PeerId, number>()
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

  /** The other participants, keyed by member name. */
  get byName(): ReadonlyMap<string, PeerId> {
    return this.#peersByName
  }

  includes(peer: PeerId): boolean {
    return this.#indexes.has(peer)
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
    if (memberEvent.type === 'member-gone') this.#removeByName(memberEvent.member.node)
    else if (memberEvent.type === 'member-joined' || memberEvent.type === 'member-updated')
      this.#update(memberEvent.member)
  }

  #update(member: MemberView): void {
    const { node, peer } = member
    if (peer !== this.#peersByName.get(node)) this.#removeByName(node)
    if (this.#options.isParticipant?.(member) === false) this.#removeByName(node)
    else if (peer !== this.#env.self && !this.#indexes.has(peer)) {
      this.#peersByName.set(node, peer)
      this.#indexes.set(peer, this.#peers.push(peer) - 1)
      this.#emitNeighborEvent(peer, true)
    }
  }

  #removeByName(node: string): void {
    const peer = this.#peersByName.get(node)
    this.#peersByName.delete(node)
    if (peer !== undefined) this.#remove(peer)
  }

  #remove(peer: PeerId): void {
    const index = this.#indexes.get(peer)
    if (index === undefined) return
    this.#indexes.delete(peer)
    const last = this.#peers.pop() as PeerId
    if (last !== peer) {
      this.#peers[index] = last
      this.#indexes.set(last, index)
    }
    this.#emitNeighborEvent(peer, false)
  }

  #emitNeighborEvent(peer: PeerId, isUp: boolean): void {
    if (this.#options.areNeighbors !== true) return
    const event: NeighborEvent = { type: 'neighbor', peer, isUp }
    this.#env.emit(event)
  }
}
