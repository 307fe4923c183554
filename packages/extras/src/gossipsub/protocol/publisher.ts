import { sampleItems } from 'hearsay-common'
import type { PeerId, PublishReceipt } from 'hearsay/core'
import { deliverMessage } from './deliver-message.ts'
import type { LazyMesh } from './lazy-mesh.ts'
import type { MessagePolicy } from './message-policies.ts'
import type { MessageId, PubSubMessage } from './messages.ts'
import type { GossipSubRouter } from './router.ts'

/** Publishes local messages. */
export class GossipSubPublisher {
  readonly #router: GossipSubRouter
  readonly #lazy: LazyMesh
  readonly #policy: MessagePolicy
  /** The high half of each sequence number. It is random, so that a restarted publisher does not reuse numbers. */
  #seqnoHigh: number | undefined
  #seqnoLow = 0

  constructor(router: GossipSubRouter, lazy: LazyMesh, policy: MessagePolicy) {
    this.#router = router
    this.#lazy = lazy
    this.#policy = policy
  }

  /** @throws {PubSubError} If the topic name or the data is too large. */
  publish(topic: string, data: Uint8Array): PublishReceipt {
    this.checkTopic(topic)
    this.#checkData(data)
    const { env, seen, cache, counters, queue, modes } = this.#router
    const composed = this.#policy.compose(topic, data, this.#nextSeqno())
    const message = modes.countHops ? { ...composed, hops: 1 } : composed
    const id = this.#policy.messageId(message)
    if (seen.get(id) !== undefined) return { id, sentTo: 0, isQueued: false } // an identical message is already spreading
    seen.add(id, env.self, env.now()).state = 'accepted'
    cache.put(id, message)
    const sentTo = this.#spread(id, message, topic)
    const isQueued = sentTo === 0 && queue.enqueue(message, env.now())
    if (isQueued) counters.queued++
    if (modes.emitSelf && this.#router.meshes.has(topic)) deliverMessage(this.#router, id, composed, env.self)
    return { id, sentTo, isQueued }
  }

  /** @throws {PubSubError} If the name is too long. */
  checkTopic(topic: string): void {
    const { maxTopicLength } = this.#router.options
    if (topic.length <= maxTopicLength) return
    throw new PubSubError(
      `the topic is ${topic.length} characters long, but gossipsub.maxTopicLength is ${maxTopicLength}`,
    )
  }

  #checkData(data: Uint8Array): void {
    const { maxMessageBytes } = this.#router.options
    if (data.length <= maxMessageBytes) return
    throw new PubSubError(`the message is ${data.length} bytes, but gossipsub.maxMessageBytes is ${maxMessageBytes}`)
  }

  /** Sends a message that this node has published. Returns the number of peers that it was sent to. */
  #spread(id: MessageId, message: PubSubMessage, topic: string): number {
    const { modes, thresholds, peers, scoreOf, meshes } = this.#router
    const mesh = meshes.get(topic)
    const isAboveThreshold = (peer: PeerId): boolean => scoreOf(peer) >= thresholds.publishThreshold
    if (modes.floodPublish && !modes.lazyMesh) {
      return this.#router.sendMessage(id, message, [...peers.subscribers(topic)].filter(isAboveThreshold))
    }
    if (mesh !== undefined && mesh.peers.size > 0) return this.#lazy.send(mesh, id, message, [])
    return this.#router.sendMessage(id, message, this.#fanoutPeers(topic, isAboveThreshold))
  }

  #fanoutPeers(topic: string, isAboveThreshold: (peer: PeerId) => boolean): Iterable<PeerId> {
    const { fanouts, peers, options, random, env, meshes } = this.#router
    const known = fanouts.get(topic)
    if (known !== undefined && known.peers.size > 0) {
      known.publishedAt = env.now()
      return known.peers
    }
    const chosen = new Set(sampleItems([...peers.subscribers(topic)].filter(isAboveThreshold), options.d, random))
    if (!meshes.has(topic) && fanouts.size < MAX_FANOUTS) fanouts.set(topic, { peers: chosen, publishedAt: env.now() })
    return chosen
  }

  #nextSeqno(): Uint8Array {
    this.#seqnoHigh ??= this.#router.env.random()
    this.#seqnoLow = (this.#seqnoLow + 1) >>> 0
    if (this.#seqnoLow === 0) this.#seqnoHigh = (this.#seqnoHigh + 1) >>> 0
    const seqno = new DataView(new ArrayBuffer(8))
    seqno.setUint32(0, this.#seqnoHigh)
    seqno.setUint32(4, this.#seqnoLow)
    return new Uint8Array(seqno.buffer)
  }
}

/** The maximum number of fanout topics. A fanout topic is one that this node publishes to without subscribing. */
const MAX_FANOUTS = 4096

/**
 * Thrown when a published message or a topic name is too large. The code is always `ERR_TOO_LARGE`. The error message
 * states the limit.
 */
class PubSubError extends Error {
  readonly code = 'ERR_TOO_LARGE'

  constructor(message: string) {
    super(message)
    this.name = 'PubSubError'
  }
}
