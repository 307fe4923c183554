import { BoundedMap } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LagEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { MemberGoneEvent, MemberJoinedEvent, QuorumLease } from '../../../core/ports.ts'
import { closedStatus, Ownership, type RingContext, type RingPeers } from './ownership.ts'
import { MAX_LEFT, RING_TAGS, RING_TIMERS, type RingEvent, type RingMessage } from './protocol.ts'
import { Reachability } from './reachability.ts'

const MAX_GONE_INSTANCES = 1024

/**
 * Runs one {@link Ownership} per open ring. A closed ring keeps its `Ownership` until the peers know that the ring has
 * closed.
 */
export class RingLayer implements Layer<RingMessage> {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-gone', 'lag']
  readonly #context: RingContext
  readonly #maxPauseMs: () => number
  readonly #byName = new Map<string, Ownership>()
  readonly #byTimerKey = new Map<number, Ownership>()
  readonly #onReachable: (peer: PeerId, isReachable: boolean) => void
  readonly #instances = new Map<PeerId, number>()
  #version = 1
  #lastTimerKey = 0

  /**
   * @param maxPauseMs - If this node pauses for longer than this, peers may have declared it failed.
   * @param onReachable - Called before the rings go on without a member that no connection reaches, and when that ends.
   */
  constructor(
    env: Env<RingMessage, RingEvent>,
    peers: RingPeers,
    self: string,
    maxPauseMs: () => number,
    onReachable: (peer: PeerId, isReachable: boolean) => void = () => {},
  ) {
    const gone = new BoundedMap<number, true>(MAX_GONE_INSTANCES)
    const left = new BoundedMap<number, true>(MAX_LEFT)
    const reachability = new Reachability(env, maxPauseMs, (peer, isReachable) => {
      onReachable(peer, isReachable)
      if (!isReachable) gone.set(peers.instanceOf(peer) ?? 0, true)
      for (const ownership of this.#byName.values()) ownership[isReachable ? 'onMemberJoined' : 'onMemberGone'](peer)
    })
    this.#onReachable = onReachable
    this.#context = { env, peers, self, gone, left, reachability, nextVersion: () => ++this.#version }
    this.#maxPauseMs = maxPauseMs
  }

  /** @param timeoutMs - How long a peer may make no progress before it is reported as overdue. */
  open(name: string, weight: number, timeoutMs: number, lease?: QuorumLease): Ownership {
    this.#forget(name)
    const ownership = new Ownership(this.#context, name, ++this.#lastTimerKey, weight, timeoutMs, lease)
    this.#byName.set(name, ownership)
    this.#byTimerKey.set(this.#lastTimerKey, ownership)
    return ownership
  }

  close(name: string): void {
    this.#byName.get(name)?.close()
  }

  /** Tells a member how much load this node has in the given ring. */
  sendLoad(ring: string, member: string, load: number): void {
    const peer = this.#context.peers.peerOf(member)
    if (peer !== undefined) this.#context.env.send(peer, { tag: RING_TAGS.load, ring, load }, 'connection')
  }

  start(): void {}

  onMessage(from: PeerId, message: RingMessage): void {
    const { env, peers, reachability } = this.#context
    if (!('ring' in message)) {
      if (message.tag === RING_TAGS.ping) env.send(from, { tag: RING_TAGS.pong }, 'connection')
      else if (message.tag === RING_TAGS.pong) reachability.onPong(from)
      else reachability.onComplaint(from, peers.neighbors)
      return
    }
    const { ring } = message
    const ownership = this.#byName.get(ring)
    if (message.tag === RING_TAGS.load) {
      const { load } = message
      if (load >= 0 && Number.isFinite(load)) env.emit({ type: 'load', ring, member: peers.nameOf(from) ?? '', load })
      else env.emit({ type: 'rejected', ring })
    } else if (ownership !== undefined) ownership.onStatus(from, message)
    else if (message.isOpen || message.wantsReply)
      env.send(from, closedStatus(ring, this.#version, message.version), 'datagram')
  }

  onTimer(kind: number, key: number): void {
    if (kind === RING_TIMERS.ping) return this.#context.reachability.onTimer()
    const ownership = this.#byTimerKey.get(key)
    ownership?.onTimer()
    if (ownership?.isFinished === true) this.#forget(ownership.ring)
  }

  onEvent(event: MemberJoinedEvent | MemberGoneEvent | LagEvent): void {
    const { peers, gone, left, reachability } = this.#context
    if (event.type === 'member-joined') {
      const instance = peers.instanceOf(event.member.peer) ?? 0
      this.#instances.set(event.member.peer, instance)
      left.delete(instance)
    } else if (event.type === 'member-gone') {
      const instance = this.#instances.get(event.member.peer) ?? 0
      this.#instances.delete(event.member.peer)
      if (reachability.forget(event.member.peer)) this.#onReachable(event.member.peer, true)
      gone.set(instance, true)
      if (event.member.state === 'left') left.set(instance, true)
    }
    for (const ownership of this.#byName.values()) {
      if (event.type === 'member-joined') ownership.onMemberJoined(event.member.peer)
      else if (event.type === 'member-gone') ownership.onMemberGone(event.member.peer)
      else if (event.ms >= this.#maxPauseMs()) ownership.reset()
    }
  }

  #forget(name: string): void {
    this.#byName.delete(name)
    for (const [key, { ring }] of this.#byTimerKey) if (ring === name) this.#byTimerKey.delete(key)
  }
}
