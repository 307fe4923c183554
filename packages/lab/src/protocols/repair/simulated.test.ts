import type { PeerId, PeerSampler } from 'hearsay/core'
import { describe, expect, it } from 'vitest'
import { Stack } from '../../../../hearsay/src/core/stack.ts'
import { Plumtree } from '../../../../hearsay/src/replication/overlay/protocol/plumtree/plumtree.ts'
import { PLUMTREE_PROTOCOL } from '../../../../hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { Simulation } from '../../../../hearsay/src/sim/engine/simulation.ts'
import type { RepairEvent } from './events.ts'
import type { RepairOptions } from './options.ts'
import { REPAIR_PROTOCOL } from './protocol.ts'
import { BroadcastRepair } from './repair.ts'

/** Returns a sampler in which every other node is a neighbor. */
function fullMesh(self: number, size: number, random: () => number): PeerSampler {
  const neighbors = Array.from({ length: size }, (_, i) => i as PeerId).filter((peer) => peer !== self)
  return { neighbors, sample: () => [neighbors[random() % neighbors.length] as PeerId] }
}

/** A simulated cluster that runs repair on Plumtree on a full mesh. */
class Cluster {
  readonly sim: Simulation
  readonly repairs: BroadcastRepair[] = []
  /** The delivered messages and the reported gaps, by node. */
  readonly delivered: string[][]
  readonly lost: string[][]

  constructor(seed: number, size: number, loss: number, options: Partial<RepairOptions> = {}) {
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 5, maxMs: 15 }, loss } })
    this.delivered = Array.from({ length: size }, () => [])
    this.lost = Array.from({ length: size }, () => [])
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event as RepairEvent))
    for (let i = 0; i < size; i++) {
      this.sim.addNode((env) => {
        const stack = new Stack(env)
        const others = fullMesh(env.self, size, () => env.random())
        const tree = stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, others))
        this.repairs[i] = stack.mount(REPAIR_PROTOCOL, (own) => new BroadcastRepair(own, tree, others, options))
        return stack
      })
    }
    this.sim.run(5000)
  }

  publish(node: number, text: string): void {
    this.repairs[node]?.publish(Buffer.from(text))
  }

  #onEvent(node: number, event: RepairEvent): void {
    if (event.type === 'publication') this.delivered[node]?.push(Buffer.from(event.publication.body).toString())
    else if (event.type === 'publication-gap') this.lost[node]?.push(`${event.first}-${event.last}`)
  }
}

const HALF = [0, 1, 2, 3, 4].map((i) => i as PeerId)
const OTHERS = [5, 6, 7, 8, 9].map((i) => i as PeerId)

describe('repair', () => {
  it.each([1, 2, 3])('delivers every message to every node once, despite loss and a partition, seed %i', (seed) => {
    const cluster = new Cluster(seed, 10, 0.3)
    const texts: string[] = []
    const publish = (node: number): void => {
      texts.push(`${node}/${texts.length}`)
      cluster.publish(node, texts.at(-1) as string)
      cluster.sim.run(40)
    }
    for (let i = 0; i < 30; i++) publish(i % 10)
    const heal = cluster.sim.network.partition(HALF, OTHERS)
    for (let i = 0; i < 100; i++) publish(i % 10)
    cluster.sim.run(20_000)
    expect(cluster.delivered[0]?.length).toBeLessThan(texts.length)
    heal()
    cluster.sim.run(60_000)
    for (const delivered of cluster.delivered) expect(delivered.toSorted()).toEqual(texts.toSorted())
    expect(cluster.lost.flat()).toEqual([])
    expect(Math.max(...cluster.repairs.map(({ counters }) => counters.repaired))).toBeGreaterThan(30)
  })

  it('requests a missing message soon after a later one arrives, without waiting for a digest', () => {
    const cluster = new Cluster(1, 2, 0, { exchangeIntervalMs: 3000 })
    const digests = (): number => cluster.repairs.reduce((sum, { counters }) => sum + counters.digests, 0)
    const before = digests()
    const heal = cluster.sim.network.addLoss(1)
    cluster.publish(0, 'a')
    cluster.sim.run(10)
    heal()
    cluster.publish(0, 'b')
    cluster.sim.run(400)
    expect([cluster.delivered[1], digests()]).toEqual([['b', 'a'], before])
  })

  it('sends no digests while nothing is published', () => {
    const cluster = new Cluster(1, 5, 0, { retentionMs: 10_000 })
    const digests = (): number => cluster.repairs.reduce((sum, { counters }) => sum + counters.digests, 0)
    cluster.publish(0, 'a')
    cluster.sim.run(20_000)
    const before = digests()
    cluster.sim.run(60_000)
    expect([cluster.repairs.every(({ isReady }) => isReady), digests() - before]).toEqual([true, 0])
  })

  it('reports a gap for messages that no peer retains', () => {
    const cluster = new Cluster(1, 10, 0, { retentionMs: 10_000, gapTimeoutMs: 5000 })
    cluster.publish(0, 'before')
    cluster.sim.run(1000)
    const heal = cluster.sim.network.partition(HALF, OTHERS)
    cluster.publish(0, 'lost')
    cluster.publish(0, 'lost too')
    cluster.sim.run(30_000)
    cluster.publish(0, 'kept')
    cluster.sim.run(1000)
    heal()
    cluster.sim.run(30_000)
    for (const node of HALF) expect(cluster.delivered[node]?.toSorted()).toEqual(['before', 'kept', 'lost', 'lost too'])
    for (const node of OTHERS) expect(cluster.delivered[node]).toEqual(['before', 'kept'])
    for (const node of OTHERS) expect(cluster.lost[node]).toEqual(['2-3'])
    expect(cluster.lost[0]).toEqual([])
  })

  it('becomes ready after joining and does not deliver messages published earlier', () => {
    const cluster = new Cluster(1, 3, 0)
    cluster.sim.nodes[2]?.crash()
    for (let i = 0; i < 5; i++) cluster.publish(0, `old ${i}`)
    cluster.sim.run(1000)
    cluster.sim.nodes[2]?.restart((env) => {
      const stack = new Stack(env)
      const others = fullMesh(2, 3, () => env.random())
      const tree = stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, others))
      cluster.repairs[2] = stack.mount(REPAIR_PROTOCOL, (own) => new BroadcastRepair(own, tree, others))
      return stack
    })
    cluster.sim.run(5000)
    expect(cluster.repairs[2]?.isReady).toBe(true)
    cluster.publish(1, 'new')
    cluster.publish(0, 'new too')
    cluster.sim.run(5000)
    expect(cluster.delivered[2]?.toSorted()).toEqual(['new', 'new too'])
    expect(cluster.lost[2]).toEqual([])
  })

  it('retains at most maxRetainedBytes', () => {
    const cluster = new Cluster(1, 2, 0, { maxRetainedBytes: 1000 })
    for (let i = 0; i < 100; i++) cluster.publish(0, 'x'.repeat(100))
    cluster.sim.run(1000)
    for (const repair of cluster.repairs) expect(repair.retainedBytes).toBeLessThanOrEqual(1000)
    expect(cluster.delivered[1]).toHaveLength(100)
  })
})
