import { shuffle } from 'hearsay-common'
import type { Env, Layer, LayerEvent, Message, PeerId, PeerSampler } from 'hearsay/core'
import { Plumtree, PLUMTREE_PROTOCOL, type PlumtreeOptions, type Stack } from 'hearsay/unstable'
import { createStack } from '../layers/layer-cluster.ts'
import { REPAIR_TAGS } from '../protocols/repair/messages.ts'
import type { RepairOptions } from '../protocols/repair/options.ts'
import { REPAIR_PROTOCOL } from '../protocols/repair/protocol.ts'
import { BroadcastRepair } from '../protocols/repair/repair.ts'
import { STAR_PROTOCOL } from '../protocols/star/protocol.ts'
import { Star } from '../protocols/star/star.ts'
import type { Json } from './json.ts'
import { BATCH_TIMER, MessageBatcher } from './message-batcher.ts'
import { type NodeOptions, nodeOptions } from './options.ts'
import { UpdateLayer, type UpdateListener } from './update-layer.ts'

/**
 * Repair settings for Maelstrom. Retention is long, because partitions can last minutes. Digests are infrequent,
 * because the star overlay loses no messages while it is intact. Requests are delayed, because a missing message is
 * often still in flight.
 */
const REPAIR: Partial<RepairOptions> = {
  exchangeIntervalMs: 3000,
  requestDelayMs: 500,
  requestRetryMs: 1000,
  gapTimeoutMs: 600_000,
  retentionMs: 600_000,
}
const PLUMTREE: Partial<PlumtreeOptions> = { graftTimeoutMs: 500, graftRetryMs: 500 }

/**
 * Broadcasts updates to all nodes, using Plumtree over a star overlay. A repair protocol recovers missed updates.
 * Messages to the same peer are batched.
 */
export class GossipNode implements Layer {
  readonly #batcher: MessageBatcher
  readonly #stack: Stack
  readonly #star: Star
  readonly #repair: BroadcastRepair
  readonly #updates: UpdateLayer

  /**
   * @param names - All node names, in the same order on every node. A peer's id is its index.
   * @throws {HearsayError} `ERR_BAD_OPTION` for invalid options.
   */
  constructor(env: Env, names: readonly string[], onUpdate: UpdateListener, options: Partial<NodeOptions> = {}) {
    const { batchMs } = nodeOptions(options)
    const peers = names.map((_, peer) => peer as PeerId)
    this.#batcher = new MessageBatcher(env, batchMs, (to) => this.#star.reportSent(to))
    this.#stack = createStack(this.#batcher)
    this.#star = this.#stack.mount(STAR_PROTOCOL, (own) => new Star(own, peers))
    const tree = this.#stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, this.#star, PLUMTREE))
    const allPeers = otherPeersSampler(env, peers)
    this.#repair = this.#stack.mount(REPAIR_PROTOCOL, (own) => new BroadcastRepair(own, tree, allPeers, REPAIR))
    this.#updates = this.#stack.add({}, (own) => new UpdateLayer(own, this.#repair, onUpdate))
  }

  /** The hub through which this node receives updates. A node that is itself a hub returns its own id. */
  get hub(): PeerId {
    return this.#star.hub
  }

  /** The number of messages that arrived through repair rather than through the broadcast tree. */
  get repaired(): number {
    return this.#repair.counters.repaired
  }

  /** Broadcasts an update. The local node receives it synchronously. */
  publish(update: Json): void {
    this.#updates.publish(update)
  }

  start(): void {
    this.#stack.start()
    // All nodes start together, so there is no history to skip. An empty digest makes repair recover every later
    // message.
    this.#repair.onMessage(this.#batcher.self, { tag: REPAIR_TAGS.digest, logs: [], isAnswer: true, hasMore: false })
  }

  onMessage(from: PeerId, message: Message): void {
    this.#star.reportActive(from)
    this.#stack.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    if (kind === BATCH_TIMER) this.#batcher.onTimer(key)
    else this.#stack.onTimer(kind, key)
  }

  onEvent(event: LayerEvent): void {
    this.#stack.onEvent(event)
  }
}

/** Returns a sampler over all other nodes. */
function otherPeersSampler(env: Env, peers: readonly PeerId[]): PeerSampler {
  const neighbors = peers.filter((peer) => peer !== env.self)
  return {
    neighbors,
    sample(count) {
      const shuffled = [...neighbors]
      shuffle(shuffled, () => env.random())
      return shuffled.slice(0, count)
    },
  }
}
