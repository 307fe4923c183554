import type { Env, PeerId } from '../../../core/env.ts'
import type { Peers } from '../../../core/ports.ts'
import {
  type Batch,
  type Data,
  type DirectMessage,
  directOf,
  type Relay,
  TOPIC_TAGS,
  type TopicProtocolMessage,
  type TracedData,
} from './messages.ts'

/**
 * The maximum number of subscribers that get a batch directly from one node. Those subscribers forward the batch to the
 * rest.
 */
export const FANOUT = 24
/**
 * If a batch is larger than `bytes`, the publisher sends it to at most `fanout` subscribers. Those subscribers forward
 * it to the rest.
 */
const LARGE = { bytes: 1024 * 1024, fanout: 4 }
/** The hop limit of a batch. No legitimate forwarding tree is this deep. */
const MAX_HOPS = 16
/**
 * How long to use a relay after the direct path to a peer fails, in milliseconds. `first` is the usual duration.
 * `repeated` is used if the path fails again soon afterward.
 */
const ROUTE_MS = { first: 5000, repeated: 60_000 }
/**
 * When a peer's message arrives through a relay, this node replies through the same relay. It does not do so if the
 * peer will use the relay for less than this time.
 */
const MIN_ROUTE_MS = 1000

/**
 * The subscribers in a batch's forwarding tree. If `hasHub` is set, the publisher sends the batch only to the first
 * subscriber.
 */
export interface Tree {
  readonly subscribers: readonly PeerId[]
  readonly hasHub: boolean
}

/** The members that speak the protocol. */
export interface TopicPeers extends Peers {
  instanceOf(peer: PeerId): number | undefined
  versionOf?(peer: PeerId): number | undefined
}

/** Chooses the path of each message: direct, through a tree of subscribers, or around a broken path. */
export class Router {
  readonly #env: Env<TopicProtocolMessage>
  readonly #peers: TopicPeers
  readonly #counters: { sent: number }
  readonly #routes = new Map<PeerId, { readonly via: PeerId; readonly until: number }>()
  readonly #hasDetours: boolean

  /** @param hasDetours - Whether to use relays. False in strict mode, because a relay could impersonate either end. */
  constructor(env: Env<TopicProtocolMessage>, peers: TopicPeers, counters: { sent: number }, hasDetours: boolean) {
    this.#hasDetours = hasDetours
    this.#env = env
    this.#peers = peers
    this.#counters = counters
  }

  /**
   * Sends a message to a peer, either directly or through a relay. A message that is too large for a datagram goes over
   * the connection.
   */
  send(to: PeerId, message: DirectMessage, channel: 'datagram' | 'connection'): void {
    if (!this.#peers.includes(to)) return
    if (message.tag === TOPIC_TAGS.data) this.#counters.sent += message.count
    const route = this.#routes.size === 0 ? undefined : this.#routes.get(to)
    const routeMs = route === undefined ? 0 : Math.ceil(route.until - this.#env.now())
    if (route !== undefined && routeMs > 0) this.#relay(route.via, to, message, routeMs)
    else this.#env.send(to, this.#readableBy(to, message), channel)
  }

  /**
   * Resends an unanswered message directly to the peer. If the peer uses protocol version 1 and relays are enabled,
   * also sends the message through a random member.
   */
  retry(to: PeerId, message: DirectMessage): void {
    const now = this.#env.now()
    const route = this.#routes.get(to)
    if (route !== undefined && route.until > now) this.#routes.set(to, { ...route, until: now })
    this.send(to, message, 'connection')
    // the transport relays a broken link itself, unless the member is too old for that, and can tell it from a slow peer
    if (!this.#hasDetours || this.#peers.versionOf?.(to) === 2) return
    const via = this.#peers.sample(2).find((peer) => peer !== to)
    const isRepeated = route !== undefined && now - route.until < 2 * ROUTE_MS.first
    if (via !== undefined) this.#relay(via, to, message, isRepeated ? ROUTE_MS.repeated : ROUTE_MS.first)
  }

  /**
   * Sends a batch to subscribers. If there are too many subscribers, sends it to only some of them. Those forward it to
   * the rest.
   */
  multicast(subscribers: readonly PeerId[], data: Data): void {
    if (data.hops > MAX_HOPS) return
    if (subscribers.length <= FANOUT) {
      for (const peer of subscribers) this.send(peer, data, 'connection')
      return
    }
    for (const [peer, ...forward] of groupsOf(subscribers, data))
      this.send(peer as PeerId, forward.length > 0 ? { ...data, forward } : data, 'connection')
  }

  /**
   * Forwards a relayed message to its destination. If this node is the destination, returns the original sender
   * instead.
   */
  onRelay(from: PeerId, relay: Relay): PeerId | undefined {
    const [{ peer }, message] = [relay, directOf(relay.message)]
    if (!this.#hasDetours || !this.#peers.includes(peer)) return undefined
    if (!relay.isSecondHop) {
      if (message.tag === TOPIC_TAGS.data) this.#counters.sent += message.count
      this.#env.send(
        peer,
        { ...relay, peer: from, isSecondHop: true, message: this.#readableBy(peer, message) },
        'connection',
      )
      return undefined
    }
    const now = this.#env.now()
    const route = this.#routes.get(peer)
    const isCurrent = route?.via === from && route.until > now
    if (!isCurrent && relay.routeMs >= MIN_ROUTE_MS)
      this.#routes.set(peer, { via: from, until: now + Math.min(relay.routeMs, ROUTE_MS.repeated) })
    return peer
  }

  /** Removes the routes to and through a member. */
  forget(member: PeerId): void {
    for (const [peer, { via }] of this.#routes) if (peer === member || via === member) this.#routes.delete(peer)
  }

  #relay(via: PeerId, peer: PeerId, message: DirectMessage, routeMs: number): void {
    const relay = { tag: TOPIC_TAGS.relay, peer, isSecondHop: false, routeMs, message: this.#readableBy(via, message) }
    this.#env.send(via, relay, 'connection')
  }

  #readableBy(peer: PeerId, message: DirectMessage): DirectMessage | TracedData {
    if (message.tag !== TOPIC_TAGS.data || message.traces === undefined || this.#peers.versionOf?.(peer) === 1)
      return message
    return { ...message, tag: TOPIC_TAGS.tracedData, traces: message.traces }
  }
}

/** Returns the subscribers that forward a batch on its way to `peer`. */
export function forwardersOf({ subscribers, hasHub }: Tree, batch: Batch, peer: PeerId): PeerId[] {
  if (!hasHub && subscribers.length <= FANOUT) return []
  const groups = hasHub ? [subscribers] : groupsOf(subscribers, batch)
  const [forwarder = peer, ...rest] = groups.find((group) => group.includes(peer)) ?? []
  return forwarder === peer ? [] : [forwarder, ...forwardersOf({ subscribers: rest, hasHub: false }, batch, peer)]
}

/** Divides subscribers into groups. The first subscriber in each group forwards the batch to the rest of that group. */
function groupsOf(subscribers: readonly PeerId[], { payloads }: Batch): PeerId[][] {
  const fanout = payloads.length > LARGE.bytes ? LARGE.fanout : FANOUT
  const boundary = (group: number): number => Math.floor((group * subscribers.length) / fanout)
  return Array.from({ length: fanout }, (_, group) => subscribers.slice(boundary(group), boundary(group + 1)))
}
