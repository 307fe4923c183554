import { below } from '../../base/rng.ts'
import type { Env, PeerId } from '../../core/env.ts'
import type { Event } from '../../core/event.ts'
import type { Layer } from '../../core/layer.ts'
import type { MembershipEvent, MemberView, NeighbourEvent, PeerSampler } from '../../core/ports.ts'
import type { Contacts } from './contacts.ts'

/** Who takes part, and what that means. */
export interface ParticipantsSetup {
  /** Whether a member takes part. Default: all do. */
  readonly takesPart?: (member: MemberView) => boolean
  /**
   * Whether participants are each other's neighbours, told as such to the layers above: an overlay for clusters so small
   * that each node can talk to each. Default false: an overlay stands above.
   */
  readonly areNeighbours?: boolean
}

/**
 * The live members of a membership that take part in something: whom the layers above may talk to. It stands below them,
 * so that it knows first, and sends nothing itself.
 */
export class Participants implements Layer, Contacts, PeerSampler {
  readonly hears: readonly string[] = ['member-joined', 'member-updated', 'member-gone']
  readonly #env: Env
  readonly #setup: ParticipantsSetup
  readonly #peers: PeerId[] = []
  readonly #places = new Map<PeerId, number>()
  /** By name: a member may turn up at another address. */
  readonly #peerOf = new Map<string, PeerId>()

  constructor(env: Env, setup: ParticipantsSetup = {}) {
    this.#env = env
    this.#setup = setup
  }

  /** Participants that are alive or only suspected, this node included. */
  get liveCount(): number {
    return this.#peers.length + 1
  }

  get neighbours(): readonly PeerId[] {
    return this.#peers
  }

  /** The same, each with its name. */
  get byName(): ReadonlyMap<string, PeerId> {
    return this.#peerOf
  }

  includes(peer: PeerId): boolean {
    return this.#places.has(peer)
  }

  randomLive(): PeerId | undefined {
    return this.#peers[below(() => this.#env.random(), this.#peers.length)]
  }

  sample(count: number): PeerId[] {
    if (count >= this.#peers.length) return [...this.#peers]
    const drawn = new Set<PeerId>()
    while (drawn.size < count) drawn.add(this.randomLive() as PeerId)
    return [...drawn]
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {}

  onEvent(event: Event): void {
    const fact = event as MembershipEvent
    if (fact.type === 'member-gone') this.#forget(fact.member.node)
    else if (fact.type === 'member-joined' || fact.type === 'member-updated') this.#update(fact.member)
  }

  #update(member: MemberView): void {
    const { node, peer } = member
    if (peer !== this.#peerOf.get(node)) this.#forget(node)
    if (this.#setup.takesPart?.(member) === false) this.#forget(node)
    else if (peer !== this.#env.self && !this.#places.has(peer)) {
      this.#peerOf.set(node, peer)
      this.#places.set(peer, this.#peers.push(peer) - 1)
      this.#tell(peer, true)
    }
  }

  #forget(node: string): void {
    const peer = this.#peerOf.get(node)
    this.#peerOf.delete(node)
    if (peer !== undefined) this.#remove(peer)
  }

  #remove(peer: PeerId): void {
    const place = this.#places.get(peer)
    if (place === undefined) return
    this.#places.delete(peer)
    const last = this.#peers.pop() as PeerId
    if (last !== peer) {
      this.#peers[place] = last
      this.#places.set(last, place)
    }
    this.#tell(peer, false)
  }

  #tell(peer: PeerId, isUp: boolean): void {
    if (this.#setup.areNeighbours !== true) return
    const event: NeighbourEvent = { type: 'neighbour', peer, isUp }
    this.#env.emit(event)
  }
}
