import { randomInt } from 'hearsay-common'
import { RUMOR_PROTOCOL } from 'hearsay-extras/unstable'
import { type RumorOptions, rumorOptions } from '../../../packages/extras/src/rumor/protocol/options.ts'
import { Rumor } from '../../../packages/extras/src/rumor/protocol/rumor.ts'
import type { Env } from '../../../packages/hearsay/src/core/env.ts'
import type { DeliveredEvent } from '../../../packages/hearsay/src/core/ports.ts'
import type { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { UniformSampler } from '../../../packages/lab/src/protocols/uniform-sampler.ts'
import type { SimNode } from '../../../packages/hearsay/src/sim/index.ts'
import { rumorSize } from '../../../packages/lab/src/experiments/rumor/rumor-size.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership } from '../../../packages/lab/src/layers/membership.ts'

/** Payload sizes. All but the last fit in a packet. */
const SIZES = [20, 200, 900, 3000]

/** Full nodes with rumor mongering, and their deliveries. */
export class RumorSwarm extends LayerCluster<MembershipLayers> {
  readonly #layers: Rumor[] = []
  readonly #options: RumorOptions
  /** Delivery counts, by message id and node instance. */
  readonly #deliveries = new Map<number, Map<string, number>>()
  /** The first duplicate delivery or exceeded limit. */
  violation: string | undefined

  constructor(seed: number, nodes: number, loss: number, options: Partial<RumorOptions>) {
    const network = { latency: { kind: 'uniform', minMs: 0.2, maxMs: 5 }, jitterMs: 2, loss } as const
    super({ seed, nodes, network, sizes: 'real', sizeOf: rumorSize }, (stack, env) => this.#mount(stack, env))
    this.#options = rumorOptions(options)
    this.sim.onEvent((node, event) => {
      if (event.type === 'delivered') this.#onDelivered(node, (event as DeliveredEvent).id)
    })
    this.start()
  }

  #mount(stack: Stack, env: Env): MembershipLayers {
    const membership = mountMembership(stack)
    const sampler = new UniformSampler(membership.swim)
    this.#layers[env.self] = stack.mount(RUMOR_PROTOCOL, (own) => new Rumor(own, sampler, this.#options))
    return membership
  }

  /** Broadcasts from a random live node. Returns the message id, or `undefined` if no node is up. */
  broadcast(): number | undefined {
    const random = (): number => this.sim.workload.next()
    const live = this.#up
    const node = live[randomInt(random, live.length)]
    if (node === undefined) return undefined
    return this.#layers[node.index]?.broadcast(new Uint8Array(SIZES[randomInt(random, SIZES.length)] as number))
  }

  /** Returns whether the current instance of every live node has delivered a message. */
  isComplete(id: number): boolean {
    return this.#up.every((node) => this.#deliveries.get(id)?.has(instanceKey(node)) === true)
  }

  /** Returns the fraction of live nodes that have not delivered a message. */
  missing(id: number): number {
    const live = this.#up
    return live.filter((node) => this.#deliveries.get(id)?.has(instanceKey(node)) !== true).length / live.length
  }

  /** Returns whether a live node is still spreading a rumor and has at least `cycles` left before the age limit. */
  isActive(id: number, cycles: number): boolean {
    return this.#up.some(({ index }) => (this.#layers[index]?.cyclesLeft(id) ?? 0) >= cycles)
  }

  /** Checks every node's resource limits. */
  checkLimits(): void {
    const { maxActive, maxSeenIds, maxRetainedBytes } = this.#options
    for (const { index } of this.#up) {
      const { active, usage } = this.#layers[index] as Rumor
      if (active <= maxActive && usage.ids <= maxSeenIds && usage.bytes <= maxRetainedBytes) continue
      this.violation ??= `node ${index} has ${active} active rumors and uses ${JSON.stringify(usage)}`
    }
  }

  get #up(): SimNode[] {
    return this.sim.nodes.filter(({ state }) => state === 'up')
  }

  #onDelivered(node: SimNode, id: number): void {
    const counts = this.#deliveries.get(id) ?? new Map<string, number>()
    this.#deliveries.set(id, counts)
    const instance = instanceKey(node)
    const times = (counts.get(instance) ?? 0) + 1
    counts.set(instance, times)
    if (times > 1) this.violation ??= `node ${instance} delivered message ${id} twice`
  }
}

function instanceKey({ index, processes }: SimNode): string {
  return `${index}/${processes}`
}
