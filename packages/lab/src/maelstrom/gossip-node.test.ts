import { describe, expect, it } from 'vitest'
import type { Env, PeerId } from '../../../hearsay/src/core/env.ts'
import type { Message } from '../../../hearsay/src/core/message.ts'
import { PLUMTREE_TAGS } from '../../../hearsay/src/replication/overlay/protocol/plumtree/messages.ts'
import { PLUMTREE_PROTOCOL } from '../../../hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { Simulation, type SimOptions } from '../../../hearsay/src/sim/index.ts'
import { GossipNode } from './gossip-node.ts'
import type { NodeOptions } from './options.ts'
import { readPeerMessage, writePeerMessage } from './peer-wire.ts'

/** Serializes every message, as under Maelstrom. */
const JSON_WIRE = {
  encode: (message: Message) => Buffer.from(writePeerMessage(message)),
  decode: (bytes: Uint8Array) => readPeerMessage(JSON.parse(Buffer.from(bytes).toString())) as Message,
  decodeCorrupted: () => undefined,
}

/** A simulated cluster of gossip nodes. */
class TestCluster {
  readonly sim: Simulation
  readonly nodes: GossipNode[] = []
  /** The updates that each node received. */
  readonly received: number[][]
  #last = 0

  constructor(size: number, options: Partial<NodeOptions> = {}, network: SimOptions['network'] = { latency: 100 }) {
    this.sim = new Simulation({ seed: 1, network, wire: JSON_WIRE })
    this.received = Array.from({ length: size }, () => [])
    const names = Array.from({ length: size }, (_, i) => `n${i}`).sort()
    const create = (env: Env): GossipNode => {
      const onUpdate = (update: unknown): void => void this.received[env.self]?.push(update as number)
      return (this.nodes[env.self] = new GossipNode(env, names, onUpdate, options))
    }
    for (let i = 0; i < size; i++) this.sim.addNode(create)
  }

  publish(node: number): number {
    this.nodes[node]?.publish(++this.#last)
    return this.#last
  }

  /** Returns the nodes that received an update. */
  receivers(update: number): number[] {
    return this.received.flatMap((all, node) => (all.includes(update) ? [node] : []))
  }
}

const allPeers = (size: number): number[] => Array.from({ length: size }, (_, i) => i)

describe('GossipNode', () => {
  it('reaches all nodes in two hops, with one message per node', () => {
    const cluster = new TestCluster(9, { batchMs: 0 })
    cluster.sim.run(1000)
    const gossips = (): number => cluster.sim.counters.sent(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.gossip)
    const before = gossips()
    const update = cluster.publish(4)
    expect(cluster.receivers(update)).toEqual([4])
    cluster.sim.run(150)
    expect(cluster.receivers(update)).toEqual([0, 4])
    cluster.sim.run(50)
    expect(cluster.receivers(update)).toEqual(allPeers(9))
    expect(gossips() - before).toBe(8)
  })

  it('delivers every update exactly once despite packet loss', () => {
    const cluster = new TestCluster(7, {}, { latency: { kind: 'uniform', minMs: 50, maxMs: 150 }, loss: 0.2 })
    for (let i = 0; i < 60; i++) {
      cluster.publish(i % 7)
      cluster.sim.run(50)
    }
    cluster.sim.run(30_000)
    const all = allPeers(60).map((i) => i + 1)
    for (const received of cluster.received) expect(received.toSorted((a, b) => a - b)).toEqual(all)
  })

  it('switches hubs when the hub is partitioned, and delivers everything after healing', () => {
    const cluster = new TestCluster(9)
    const others = allPeers(9).slice(1)
    cluster.sim.run(1000)
    const heal = cluster.sim.network.partition([0], others)
    const lost = [1, 5, 8].map((node) => cluster.publish(node))
    cluster.sim.run(8000) // an idle node notices when it renews its attachment
    expect(new Set(cluster.nodes.slice(1).map(({ hub }) => hub))).toEqual(new Set([1]))
    const update = cluster.publish(5)
    cluster.sim.run(215)
    expect(cluster.receivers(update)).toEqual(others)
    const alone = cluster.publish(0)
    heal()
    cluster.sim.run(15_000)
    for (const each of [...lost, update, alone]) expect(cluster.receivers(each)).toEqual(allPeers(9))
    expect(new Set(cluster.nodes.map(({ hub }) => hub))).toEqual(new Set([0]))
    expect(cluster.nodes[0]?.repaired).toBeGreaterThan(0)
  })

  it('recovers updates from a partition that existed from the start', () => {
    const cluster = new TestCluster(3)
    const heal = cluster.sim.network.partition([2], [0, 1])
    const updates = [0, 1, 2].map((node) => cluster.publish(node))
    cluster.sim.run(10_000)
    expect(cluster.receivers(updates[0] as number)).toEqual([0, 1])
    heal()
    cluster.sim.run(20_000)
    for (const each of updates) expect(cluster.receivers(each)).toEqual([0, 1, 2])
  })

  it('batches many updates into few messages, and loses none in a long partition', () => {
    const cluster = new TestCluster(2)
    cluster.sim.run(1000)
    const heal = cluster.sim.network.partition([0], [1])
    for (let i = 0; i < 6000; i++) {
      cluster.publish(1)
      cluster.sim.run(10)
    }
    expect(cluster.received[1]).toHaveLength(6000)
    heal()
    cluster.sim.run(20_000)
    expect(cluster.received[0]?.toSorted((a, b) => a - b)).toEqual(allPeers(6000).map((i) => i + 1))
    expect(cluster.nodes[0]?.repaired).toBeLessThan(700) // ten messages per second
  })

  it('sends little traffic when idle', () => {
    const cluster = new TestCluster(25)
    cluster.sim.run(60_000)
    expect(cluster.sim.counters.datagramsSent / 25 / 60).toBeLessThan(0.8) // a digest every 3 s, and two hub messages every 5 s
  })

  it('works as a single node', () => {
    const cluster = new TestCluster(1)
    cluster.publish(0)
    cluster.sim.run(5000)
    expect([cluster.received, cluster.nodes[0]?.hub]).toEqual([[[1]], 0 as PeerId])
  })

  it('rejects a negative batch window', () => {
    expect(() => new TestCluster(2, { batchMs: -1 })).toThrow(
      'maelstrom.batchMs is -1, but must be a number from 0 to 60000',
    )
  })
})
