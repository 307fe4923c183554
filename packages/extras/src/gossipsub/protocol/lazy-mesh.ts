import type { PeerId } from 'hearsay/core'
import type { AnnouncementHandler } from './control.ts'
import { type MessageId, PUBSUB_TAGS, type PubSubMessage } from './messages.ts'
import { type Missing, MissingMessages } from './missing-messages.ts'
import type { Mesh, GossipSubRouter } from './router.ts'
import { MAX_SENDERS } from './seen-messages.ts'

/** Timer kinds of {@link GossipSub}. */
export const TIMER = { heartbeat: 0, decay: 1, announce: 2, missing: 3 } as const

/**
 * Implements the `lazyMesh` mode, which applies Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007) to a mesh. A link that
 * delivers a duplicate becomes lazy: it carries only announcements. If an announced message does not arrive, the node
 * requests it, and the link carries full messages again. See also the lazy mesh of gossipsub v2.0 (libp2p/specs#653).
 */
export class LazyMesh implements AnnouncementHandler {
  readonly #router: GossipSubRouter
  readonly #missing = new MissingMessages()
  /** Queued announcements, by peer and topic. */
  readonly #announcements = new Map<PeerId, Map<string, MessageId[]>>()
  readonly #isEnabled: boolean

  constructor(router: GossipSubRouter) {
    this.#router = router
    this.#isEnabled = router.modes.lazyMesh
  }

  /** The number of messages that were announced but have not arrived. */
  get missing(): number {
    return this.#missing.size
  }

  /**
   * Sends a message to a mesh. Lazy links get only the id, and the other links get the full message. Returns the number
   * of full copies.
   */
  send(mesh: Mesh, id: MessageId, message: PubSubMessage, exclude: readonly PeerId[]): number {
    if (!this.#isEnabled) return this.#router.sendMessage(id, message, mesh.peers, exclude)
    const tree = mesh.links.treeFor(message.from)
    const eager: PeerId[] = []
    for (const peer of mesh.peers) {
      if (exclude.includes(peer)) continue
      if (mesh.links.isLazy(peer, tree)) this.#queue(peer, mesh.topic, id)
      else eager.push(peer)
    }
    return this.#router.sendMessage(id, message, eager)
  }

  /** Handles the first arrival of a message. */
  onFirstArrival(mesh: Mesh, id: MessageId, message: PubSubMessage, from: PeerId): void {
    if (!this.#isEnabled) return
    const missing = this.#missing.remove(id)
    if (missing !== undefined) this.#router.env.clearTimer(missing.timer)
    if (mesh.peers.has(from)) mesh.links.makeEager(from, mesh.links.treeFor(message.from))
    const seen = this.#router.seen.get(id)
    for (const peer of missing?.announcers ?? []) {
      if (seen !== undefined && !seen.via.includes(peer)) seen.via.push(peer) // the announcer had the message in time
    }
  }

  /** Handles a duplicate message. Asks the sender to send only announcements from now on. */
  onDuplicate(mesh: Mesh, message: PubSubMessage, from: PeerId): void {
    if (!this.#isEnabled || !mesh.peers.has(from)) return
    const tree = mesh.links.treeFor(message.from)
    if (!mesh.links.choke(from, tree)) return
    this.#router.counters.chokes++
    const choke = [{ topic: mesh.topic, trees: [tree] }]
    this.#router.send(from, { tag: PUBSUB_TAGS.rpc, control: { choke } })
  }

  onMissing(id: MessageId, topic: string, announcer: PeerId): boolean {
    if (!this.#isEnabled) return false
    if (this.#missing.addAnnouncer(id, announcer)) return true
    const { env, options } = this.#router
    this.#missing.add(id, topic, announcer, (key) => env.setTimer(options.requestDelayMs, TIMER.missing, key))
    return true
  }

  onKnown(id: MessageId, topic: string, announcer: PeerId): void {
    if (!this.#isEnabled || this.#router.meshes.get(topic)?.peers.has(announcer) !== true) return
    const seen = this.#router.seen.get(id)
    if (seen?.state !== 'accepted' || seen.via.includes(announcer) || seen.via.length >= MAX_SENDERS) return
    seen.via.push(announcer)
    this.#router.scores.deliverDuplicate(announcer, topic, this.#router.env.now() - seen.acceptedAt)
  }

  /** Requests a missing message from the next peer that announced it. */
  requestMissing(key: number): void {
    const missing = this.#missing.at(key)
    if (missing === undefined) return
    const next = missing.announcers.shift()
    if (next === undefined)
      this.#missing.remove(missing.id) // a later announcement starts over
    else this.#requestFrom(missing, key, next)
  }

  #requestFrom(missing: Missing, key: number, peer: PeerId): void {
    const { env, options, promises, counters, peers } = this.#router
    missing.timer = env.setTimer(options.requestRetryMs, TIMER.missing, key)
    const state = peers.get(peer)
    if (state === undefined || state.requestedFrom >= options.maxIHaveIds) return
    state.requestedFrom++
    counters.iwants++
    promises.add(missing.id, peer, env.now() + options.followUpMs)
    this.#router.send(peer, { tag: PUBSUB_TAGS.rpc, control: { iwant: [{ ids: [missing.id] }] } })
  }

  /** Batches announcements per peer. */
  #queue(peer: PeerId, topic: string, id: MessageId): void {
    const { env, options } = this.#router
    if (this.#announcements.size === 0) env.setTimer(options.announceDelayMs, TIMER.announce, 0)
    const topics = this.#announcements.get(peer) ?? new Map<string, MessageId[]>()
    if (topics.size === 0) this.#announcements.set(peer, topics)
    const ids = topics.get(topic)
    if (ids === undefined) topics.set(topic, [id])
    else if (ids.length < options.maxIHaveIds) ids.push(id)
  }

  announce(): void {
    for (const [peer, topics] of this.#announcements) {
      if (this.#router.peers.get(peer) === undefined) continue
      this.#router.counters.ihaves += topics.size
      const ihave = Array.from(topics, ([topic, ids]) => ({ topic, ids }))
      this.#router.send(peer, { tag: PUBSUB_TAGS.rpc, control: { ihave } })
    }
    this.#announcements.clear()
  }
}
