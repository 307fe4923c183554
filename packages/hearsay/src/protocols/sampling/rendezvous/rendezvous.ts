import { toHex } from '../../../base/hex.ts'
import { drawn } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Meetings, MembershipEvent, MetEvent } from '../../../core/ports.ts'
import { RENDEZVOUS_TAGS } from '../../../core/tags.ts'
import type { Participants } from '../participants.ts'
import { GuestLists } from './guest-lists.ts'
import { Keepers } from './keepers.ts'
import type { Meet, Met, RendezvousMessage } from './messages.ts'
import { type RendezvousOptions, rendezvousOptions } from './options.ts'

/** An interest of this node, and who has been told of it. */
interface Attended {
  readonly interest: Uint8Array
  keepers: Keepers
}

/**
 * Brings together the members that share an interest, where few of many do: a few members that follow from the interest
 * itself keep the list. Nobody else hears of it, and any member can be one of those who ask.
 */
export class Rendezvous implements Layer<RendezvousMessage>, Meetings {
  readonly hears: readonly string[] = ['member-joined', 'member-gone']
  readonly #env: Env<RendezvousMessage>
  readonly #name: string
  readonly #participants: Participants
  readonly #options: RendezvousOptions
  /** Whose turn to be renewed is next stands first. */
  readonly #attended = new Map<string, Attended>()
  readonly #lists: GuestLists
  #isRenewing = false

  /** @param name this node's own. @throws OptionError */
  constructor(
    env: Env<RendezvousMessage>,
    name: string,
    participants: Participants,
    options: Partial<RendezvousOptions> = {},
  ) {
    this.#env = env
    this.#name = name
    this.#participants = participants
    this.#options = rendezvousOptions(options)
    this.#lists = new GuestLists(this.#options.maxInterests, this.#options.maxListed)
  }

  includes(peer: PeerId): boolean {
    return this.#participants.includes(peer)
  }

  attend(interest: Uint8Array): void {
    const key = toHex(interest)
    if (this.#attended.has(key)) return
    const attended = { interest, keepers: this.#keepersOf(interest) }
    this.#attended.set(key, attended)
    this.#renewLater()
    this.#tell(attended.keepers.peers, interest, true)
  }

  leave(interest: Uint8Array): void {
    if (this.#attended.delete(toHex(interest))) this.look(interest)
  }

  look(interest: Uint8Array): void {
    const attended = this.#attended.get(toHex(interest))
    this.#tell((attended?.keepers ?? this.#keepersOf(interest)).peers, interest, attended !== undefined)
  }

  start(): void {}

  onMessage(from: PeerId, message: RendezvousMessage): void {
    if (!this.includes(from)) return
    if (message.tag === RENDEZVOUS_TAGS.met) return this.#onMet(message)
    const { interest } = message
    const met: Met = { tag: RENDEZVOUS_TAGS.met, interest, peers: this.#receive(from, message) }
    this.#env.send(from, met, 'link')
  }

  /** Renews one interest; each has its turn. */
  onTimer(): void {
    this.#isRenewing = false
    for (const [key, attended] of this.#attended) {
      attended.keepers = this.#keepersOf(attended.interest)
      this.#attended.delete(key)
      this.#attended.set(key, attended)
      this.#tell(attended.keepers.peers, attended.interest, true)
      break
    }
    this.#renewLater()
  }

  onEvent(event: Event): void {
    const fact = event as MembershipEvent
    if (fact.type === 'member-joined') this.#onJoined(fact.member.node, fact.member.peer)
    else if (fact.type === 'member-gone') this.#onGone(fact.member.peer)
  }

  /** A newcomer may be a keeper from now on. */
  #onJoined(name: string, peer: PeerId): void {
    if (!this.includes(peer)) return
    for (const { interest, keepers } of this.#attended.values()) {
      if (keepers.offer(name, peer)) this.#tell([peer], interest, true)
    }
  }

  #onGone(peer: PeerId): void {
    for (const attended of this.#attended.values()) {
      if (!attended.keepers.peers.includes(peer)) continue
      attended.keepers = this.#keepersOf(attended.interest)
      this.#tell(attended.keepers.peers, attended.interest, true)
    }
  }

  #keepersOf(interest: Uint8Array): Keepers {
    const keepers = new Keepers(interest, this.#options.keepers)
    keepers.offer(this.#name, this.#env.self)
    for (const [name, peer] of this.#participants.byName) keepers.offer(name, peer)
    return keepers
  }

  #tell(keepers: readonly PeerId[], interest: Uint8Array, isIn: boolean): void {
    const meet: Meet = { tag: RENDEZVOUS_TAGS.meet, interest, isIn }
    for (const keeper of keepers) {
      if (keeper !== this.#env.self) this.#env.send(keeper, meet, 'link')
      else this.#onMet({ interest, peers: this.#receive(keeper, meet) })
    }
  }

  /** As a keeper: puts the sender on the list, or off it. @returns some of the others */
  #receive(from: PeerId, { interest, isIn }: Meet): PeerId[] {
    const now = this.#env.now()
    if (isIn) this.#lists.add(interest, from, now + 3 * this.#options.renewMs)
    else this.#lists.remove(interest, from)
    const others = this.#lists
      .of(interest, now)
      .filter((peer) => peer !== from && (peer === this.#env.self || this.includes(peer)))
    return drawn(others, this.#options.maxNamed, () => this.#env.random())
  }

  /** Whoever is named must be a member: else a forged answer could make us turn to anybody. */
  #onMet({ interest, peers }: Pick<Met, 'interest' | 'peers'>): void {
    const others = peers.filter((peer) => this.includes(peer))
    const met: MetEvent = { type: 'met', interest, peers: others }
    this.#env.emit(met)
  }

  #renewLater(): void {
    if (this.#isRenewing || this.#attended.size === 0) return
    this.#isRenewing = true
    this.#env.setTimer(this.#options.renewMs / this.#attended.size, 0, 0)
  }
}
