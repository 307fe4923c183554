import { randomFloat53 } from 'hearsay-common'
import type { Env, Layer, LayerEvent, Message, PeerId } from 'hearsay/core'
import type { Body } from './envelope.ts'
import { GossipNode } from './gossip-node.ts'
import type { NodeOptions } from './options.ts'
import type { Reply, Workload } from './workload.ts'
import { WORKLOADS, type WorkloadName } from './workloads/index.ts'

/** A Maelstrom node, which runs a workload on top of gossip. The simulator uses this class too. */
export class MaelstromNode implements Layer {
  readonly #workload: Workload
  readonly #gossip: GossipNode | undefined

  /**
   * @param names - All node names, in the same order on every node. A peer's id is its index.
   * @throws {HearsayError} `ERR_BAD_OPTION` for invalid options.
   */
  constructor(env: Env, names: readonly string[], workload: WorkloadName, options: Partial<NodeOptions> = {}) {
    const { create, gossips } = WORKLOADS[workload]
    this.#gossip = gossips
      ? new GossipNode(env, names, (update) => this.#workload.onUpdate(update), options)
      : undefined
    const instanceId = `${names[env.self]}-${Math.floor(randomFloat53(() => env.random()) * Number.MAX_SAFE_INTEGER).toString(36)}`
    this.#workload = create({ instanceId, publish: (update) => this.#gossip?.publish(update) })
  }

  /** The gossip layer, or `undefined` if the workload needs none. */
  get gossip(): GossipNode | undefined {
    return this.#gossip
  }

  /** Handles a client request. @throws RpcError */
  request(body: Body): Reply {
    return this.#workload.request(body)
  }

  start(): void {
    this.#gossip?.start()
  }

  onMessage(from: PeerId, message: Message): void {
    this.#gossip?.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    this.#gossip?.onTimer(kind, key)
  }

  onEvent(event: LayerEvent): void {
    this.#gossip?.onEvent(event)
  }
}
