import {
  type Env,
  type Layer,
  type LayerEvent,
  type MembershipEvent,
  type Message,
  type PeerId,
  type TimerId,
  WrappedEnv,
} from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import {
  type Alive,
  BARE_VERSIONS,
  type Dead,
  PACKET,
  type Packet,
  packet,
  SWIM_TAGS,
  type SwimMessage,
  TIMER,
} from 'hearsay/unstable'
import { nodeName } from '../../layers/membership.ts'

/** The protocol variants compared in section 5.3 of the paper. */
export interface ProtocolVariant {
  /** If false, a member that fails a probe is declared dead immediately. */
  readonly suspects: boolean
  /** If false, joins and deaths are multicast once instead of being piggybacked on probes. */
  readonly infects: boolean
}

/**
 * Wraps the SWIM layer so that a member's death is final, as in the SWIM paper. When a process learns that it was
 * declared dead, it stops sending and receiving.
 */
export class SelfTerminatingProcess implements Layer {
  readonly #env: SelfTerminatingEnv
  readonly #inner: Layer

  constructor(env: Env, create: (env: Env) => Layer, variant: ProtocolVariant) {
    this.#env = new SelfTerminatingEnv(env, variant)
    this.#inner = create(this.#env)
  }

  /** Whether this process has learned that it was declared dead. */
  get isDeclaredDead(): boolean {
    return this.#env.isDeclaredDead
  }

  start(): void {
    this.#inner.start()
  }

  onMessage(from: PeerId, message: Message): void {
    const parts = message.tag === PACKET ? (message as Packet).parts : [message]
    if (parts.some((part) => this.#env.isOwnDeath(part as SwimMessage))) this.#env.isDeclaredDead = true
    const accepted = parts.filter((part) => this.#env.isAcceptable(part as SwimMessage))
    if (this.isDeclaredDead || this.#env.isDead(nodeName(from)) || accepted.length === 0) return
    this.#env.isReceiving = true
    this.#inner.onMessage(from, accepted.length === 1 ? (accepted[0] as Message) : packet(accepted))
    this.#env.isReceiving = false
  }

  onTimer(kind: number, key: number): void {
    if (!this.isDeclaredDead) this.#inner.onTimer(kind, key)
  }

  onEvent(event: LayerEvent): void {
    if (!this.isDeclaredDead) this.#inner.onEvent(event)
  }
}

class SelfTerminatingEnv extends WrappedEnv {
  isDeclaredDead = false
  /** Whether an incoming message triggered the event that is being handled. */
  isReceiving = false
  readonly #variant: ProtocolVariant
  readonly #dead = new Set<string>()
  readonly #known = new Set<PeerId>()

  constructor(env: Env, variant: ProtocolVariant) {
    super(env)
    this.#variant = variant
  }

  isDead(node: string): boolean {
    return this.#dead.has(node)
  }

  isOwnDeath(message: SwimMessage): boolean {
    return message.tag === SWIM_TAGS.dead && message.node === nodeName(this.self)
  }

  /** Returns false for updates about members that are already dead. */
  isAcceptable(message: SwimMessage): boolean {
    const isUpdate = message.tag === SWIM_TAGS.alive || message.tag === SWIM_TAGS.suspect
    return !(isUpdate && this.isDead(message.node))
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    const isPacket = message.tag === PACKET && !this.#variant.infects
    super.send(to, isPacket ? ((message as Packet).parts[0] as Message) : message, channel)
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    const isImmediate = kind === TIMER.suspicion && !this.#variant.suspects
    return super.setTimer(isImmediate ? 0 : delayMs, kind, key)
  }

  override emit(event: LayerEvent): void {
    this.#observe(event as MembershipEvent)
    super.emit(event)
  }

  #observe(event: MembershipEvent): void {
    if (event.type === 'member-joined') this.#known.add(event.member.peer)
    if (event.type === 'joined') this.#multicast(this.#ownAlive())
    if (event.type !== 'member-gone') return
    const { node, peer, incarnation } = event.member
    if (!this.isReceiving) this.#multicast({ tag: SWIM_TAGS.dead, node, incarnation, from: nodeName(this.self) })
    this.#dead.add(node)
    this.#known.delete(peer)
  }

  /** Sends an update once to every member, including the member that the update is about. */
  #multicast(update: Alive | Dead): void {
    if (!this.#variant.infects) for (const peer of this.#known) super.send(peer, update, 'datagram')
  }

  #ownAlive(): Alive {
    const node = nodeName(this.self)
    return {
      tag: SWIM_TAGS.alive,
      incarnation: 1,
      node,
      peer: this.self,
      meta: new Uint8Array(0),
      versions: BARE_VERSIONS,
    }
  }
}
