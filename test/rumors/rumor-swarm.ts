import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import { randomInt } from '../../packages/hearsay/src/base/rng.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import type { DeliveredEvent } from '../../packages/hearsay/src/core/ports.ts'
import { RUMOR_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import {
  Rumor,
  type RumorMessage,
  rumorOptions,
  type RumorOptions,
} from '../../packages/hearsay/src/protocols/dissemination/index.ts'
import { fullNodeFactory, type SimStack } from '../../packages/lab/src/experiments/cluster/full-node.ts'
import { rumorSize } from '../../packages/lab/src/experiments/rumor/rumor-size.ts'
import { UniformSampler } from '../../packages/hearsay/src/protocols/sampling/index.ts'
import { Simulation, type SimNode } from '../../packages/hearsay/src/sim/index.ts'

/** Payload sizes. All but the last fit in a packet. */
const SIZES = [20, 200, 900, 3000]

/** Full nodes with rumor mongering, and their deliveries. */
export class RumorSwarm {
  readonly sim: Simulation
  readonly #layers: Rumor[] = []
  readonly #options: RumorOptions
  readonly #make = fullNodeFactory()
  /** Delivery counts, by message id and node instance. */
  readonly #deliveries = new Map<number, Map<string, number>>()
  /** The first duplicate delivery or exceeded limit. */
  violation: string | undefined

  constructor(seed: number, nodes: number, loss: number, options: Partial<RumorOptions>) {
    this.#options = rumorOptions(options)
    const { sizeOf, packetBudget } = simWire(nodes)
    const size: typeof sizeOf = (message) =>
      message.tag >= RUMOR_TAGS.call ? rumorSize(message as RumorMessage) : sizeOf(message)
    const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
    this.sim = new Simulation({ seed, network: { latency, jitterMs: 2, loss }, sizeOf: size, packetBudget })
    this.sim.onEvent((node, event) => {
      if (event.type === 'delivered') this.#onDelivered(node, (event as DeliveredEvent).id)
    })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
  }

  readonly make = (env: Env): SimStack => {
    const stack = this.#make(env) as SimStack
    const sampler = new UniformSampler(stack.swim)
    this.#layers[env.self] = stack.add(RUMOR_TAGS, (own) => new Rumor(own, sampler, this.#options))
    return stack
  }

  /** Broadcasts from a random live node. Returns the message id, or `undefined` if no node is up. */
  broadcast(): number | undefined {
    const random = (): number => this.sim.workload.next()
    const live = this.#live
    const node = live[randomInt(random, live.length)]
    if (node === undefined) return undefined
    return this.#layers[node.index]?.broadcast(new Uint8Array(SIZES[randomInt(random, SIZES.length)] as number))
  }

  /** Returns whether the current instance of every live node has delivered a message. */
  isComplete(id: number): boolean {
    return this.#live.every((node) => this.#deliveries.get(id)?.has(instanceKey(node)) === true)
  }

  /** Returns the fraction of live nodes that have not delivered a message. */
  missing(id: number): number {
    const live = this.#live
    return live.filter((node) => this.#deliveries.get(id)?.has(instanceKey(node)) !== true).length / live.length
  }

  /** Returns whether a live node is still spreading a rumor and has at least `cycles` left before the age limit. */
  isActive(id: number, cycles: number): boolean {
    return this.#live.some(({ index }) => (this.#layers[index]?.cyclesLeft(id) ?? 0) >= cycles)
  }

  /** Checks every node's resource limits. */
  checkLimits(): void {
    const { maxActive, maxSeenIds, maxRetainedBytes } = this.#options
    for (const { index } of this.#live) {
      const { active, usage } = this.#layers[index] as Rumor
      if (active <= maxActive && usage.ids <= maxSeenIds && usage.bytes <= maxRetainedBytes) continue
      this.violation ??= `node ${index} has ${active} active rumors and uses ${JSON.stringify(usage)}`
    }
  }

  get #live(): SimNode[] {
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
