import { describe, expect, it } from 'vitest'
import { sha256 } from '../../../core/sha256.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { PeersFoundEvent } from '../../../core/ports.ts'
import { Stack } from '../../../core/stack.ts'
import { Simulation } from '../../../sim/index.ts'
import { Participants } from '../../../../../../test/support/participants.ts'
import { RENDEZVOUS_PROTOCOL } from './protocol.ts'
import { TrackerSet } from './tracker-set.ts'
import { Rendezvous } from './rendezvous.ts'

const CHESS = sha256(Uint8Array.of(1))
const GO = sha256(Uint8Array.of(2))

/** A simulated cluster in which every node knows every other. */
class TestCluster {
  readonly sim = new Simulation({ seed: 1 })
  readonly stacks: Stack[] = []
  readonly layers: Rendezvous[] = []
  /** For each node, the peers in its most recent discovery event. */
  readonly found: (readonly number[])[] = []

  constructor(size: number) {
    this.sim.onEvent(({ index }, event) => {
      if (event.type === 'peers-found') this.found[index] = (event as PeersFoundEvent).peers.toSorted((a, b) => a - b)
    })
    for (let i = 0; i < size; i++) this.sim.addNode((env) => this.createStack(env))
    for (let i = 0; i < size; i++) this.emitMemberEvent('member-joined', i)
  }

  createStack(env: Env): Stack {
    const stack = new Stack(env)
    const participants = stack.add({}, (layerEnv) => new Participants(layerEnv))
    this.layers[env.self] = stack.mount(
      RENDEZVOUS_PROTOCOL,
      (layerEnv) => new Rendezvous(layerEnv, `n${env.self}`, participants),
    )
    this.stacks[env.self] = stack
    return stack
  }

  /** Delivers a membership event to every other node. */
  emitMemberEvent(type: 'member-joined' | 'member-gone', peer: number): void {
    for (const [i, stack] of this.stacks.entries()) if (i !== peer) stack.onEvent(memberEvent(type, peer))
  }

  /** Performs a lookup and returns the peers found. */
  lookup(node: number, interest: Uint8Array): readonly number[] | undefined {
    this.found[node] = []
    this.layers[node]?.lookup(interest)
    this.sim.run(100)
    return this.found[node]
  }

  /** Returns the trackers of an interest. */
  trackers(interest: Uint8Array): number[] {
    const trackers = new TrackerSet(interest, 3)
    for (const { index, state } of this.sim.nodes) if (state === 'up') trackers.offer(`n${index}`, index as PeerId)
    return trackers.peers
  }
}

function memberEvent(type: string, peer: number): LayerEvent {
  return { type, member: { node: `n${peer}`, peer: peer as PeerId, versions: [] } } as LayerEvent
}

describe('Rendezvous', () => {
  it('finds the peers with an interest until they unregister', () => {
    const cluster = new TestCluster(50)
    for (const node of [3, 20, 40]) cluster.layers[node]?.register(CHESS)
    cluster.layers[7]?.register(GO)
    cluster.sim.run(100)
    expect(cluster.lookup(11, CHESS)).toEqual([3, 20, 40])
    expect([cluster.lookup(20, CHESS), cluster.lookup(3, GO), cluster.lookup(7, GO)]).toEqual([[3, 40], [7], []])
    cluster.layers[20]?.leave(CHESS)
    cluster.sim.run(100)
    expect([cluster.lookup(11, CHESS), cluster.lookup(20, CHESS)]).toEqual([
      [3, 40],
      [3, 40],
    ])
  })

  it('recovers when trackers fail, return or lose their state', () => {
    const cluster = new TestCluster(20)
    const [first, second, third] = cluster.trackers(CHESS) as [number, number, number]
    const [registrant, seeker] = [0, 1, 2, 3, 4].filter((node) => ![first, second, third].includes(node)) as [
      number,
      number,
    ]
    cluster.layers[registrant]?.register(CHESS)
    cluster.sim.run(100)
    for (const tracker of [first, second, third]) cluster.sim.nodes[tracker]?.crash()
    for (const tracker of [first, second, third]) cluster.emitMemberEvent('member-gone', tracker)
    cluster.sim.run(100)
    expect(cluster.lookup(seeker, CHESS)).toEqual([registrant])
    for (const tracker of [first, second, third]) cluster.sim.nodes[tracker]?.restart((env) => cluster.createStack(env))
    for (let i = 0; i < 20; i++) cluster.emitMemberEvent('member-joined', i)
    cluster.sim.run(100)
    expect(cluster.lookup(seeker, CHESS)).toEqual([registrant])
    for (const tracker of [first, second, third]) {
      cluster.sim.nodes[tracker]?.crash()
      cluster.sim.nodes[tracker]?.restart((env) => cluster.createStack(env)) // too fast for membership to notice
      for (let i = 0; i < 20; i++) if (i !== tracker) cluster.stacks[tracker]?.onEvent(memberEvent('member-joined', i))
    }
    expect(cluster.lookup(seeker, CHESS)).toEqual([])
    cluster.sim.run(30_000)
    expect(cluster.lookup(seeker, CHESS)).toEqual([registrant])
  })

  it('registers again at once with trackers that restart on the same address', () => {
    const cluster = new TestCluster(12)
    const trackers = cluster.trackers(CHESS)
    const [player, seeker] = [...cluster.layers.keys()].filter((node) => !trackers.includes(node)) as [number, number]
    cluster.layers[player]?.register(CHESS)
    cluster.sim.run(100)
    for (const tracker of trackers) {
      cluster.sim.nodes[tracker]?.crash()
      cluster.sim.nodes[tracker]?.restart((env) => cluster.createStack(env))
      for (const peer of cluster.layers.keys()) cluster.stacks[tracker]?.onEvent(memberEvent('member-joined', peer))
      cluster.emitMemberEvent('member-gone', tracker)
      cluster.emitMemberEvent('member-joined', tracker)
    }
    cluster.sim.run(100)
    expect(cluster.lookup(seeker, CHESS)).toEqual([player])
  })

  it('expires the registration of a crashed node', () => {
    const cluster = new TestCluster(10)
    cluster.layers[2]?.register(CHESS)
    cluster.sim.run(100)
    cluster.sim.nodes[2]?.crash()
    const other = cluster.trackers(CHESS).includes(5) ? 6 : 5
    expect(cluster.lookup(other, CHESS)).toEqual([2])
    cluster.sim.run(91_000)
    expect(cluster.lookup(other, CHESS)).toEqual([])
  })

  it('works in a single-node cluster', () => {
    const cluster = new TestCluster(1)
    cluster.layers[0]?.register(CHESS)
    expect([cluster.found[0], cluster.lookup(0, GO)]).toEqual([[], []])
  })

  it('spreads trackers evenly, and keeps the others when one leaves', () => {
    const interests = Array.from({ length: 300 }, (_, i) => sha256(Uint8Array.of(i & 255, i >> 8)))
    const trackersAmong = (interest: Uint8Array, members: readonly number[]): PeerId[] => {
      const trackers = new TrackerSet(interest, 3)
      for (const member of members) trackers.offer(`n${member}`, member as PeerId)
      return trackers.peers
    }
    const all = Array.from({ length: 10 }, (_, i) => i)
    const load = all.map(() => 0)
    for (const interest of interests) {
      const before = trackersAmong(interest, all)
      for (const tracker of before) load[tracker] = (load[tracker] as number) + 1
      const after = trackersAmong(interest, all.slice(1).toReversed())
      expect(after.filter((tracker) => before.includes(tracker))).toEqual(before.filter((tracker) => tracker !== 0))
    }
    for (const count of load) expect(Math.abs(count - 90)).toBeLessThan(45)
  })
})
