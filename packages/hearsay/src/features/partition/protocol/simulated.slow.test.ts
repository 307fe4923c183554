import { describe, expect, it } from 'vitest'
import { GuardedCluster, type GuardedOptions } from '../../../../../../test/features/partition/guarded-cluster.ts'
import type { HealedEvent, LinkBrokenEvent } from './events.ts'

/** Starts a cluster and waits until every node may write. */
function formed(nodes: number, more: Partial<GuardedOptions> = {}): GuardedCluster {
  const cluster = new GuardedCluster({ seed: 1, nodes, ...more })
  expect(cluster.sim.runUntil(() => cluster.writers().length === nodes, 60_000, 500)).toBe(true)
  return cluster
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i)
}

describe('a partitioned cluster', () => {
  it.each([1, 2])('accepts writes only on the larger side, and heals, seed %i', (seed) => {
    const cluster = formed(5, { seed, network: { loss: 0.1 } })
    const heal = cluster.sim.network.partition(range(0, 2), range(2, 5))
    cluster.sim.run(15_000)
    expect(cluster.writers()).toEqual(range(2, 5))
    cluster.sim.run(30_000)
    expect(cluster.writers()).toEqual(range(2, 5))
    heal()
    expect(cluster.sim.runUntil(() => cluster.writers().length === 5, 20_000, 500)).toBe(true)
  })

  it('accepts no writes when split exactly in half', () => {
    const cluster = formed(4)
    cluster.sim.network.partition(range(0, 2), range(2, 4))
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual([])
    for (const node of range(0, 2)) cluster.guards[node]?.removeMissing()
    cluster.sim.run(10_000)
    expect(cluster.writers()).toEqual(range(0, 2))
  })

  it('keeps its majority through successive crashes, and the restarted nodes cannot form another', () => {
    const cluster = formed(5)
    for (const node of range(0, 3)) {
      cluster.sim.nodes[node]?.crash()
      cluster.sim.run(25_000)
    }
    expect(cluster.writers()).toEqual([3, 4])
    cluster.sim.network.partition(range(0, 3), range(3, 5))
    for (const node of range(0, 3)) cluster.sim.nodes[node]?.restart(cluster.createLayer)
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual([3, 4])
  })
})

describe('a node that resumes after a pause', () => {
  it('does not write until it has heard from its peers', () => {
    const cluster = formed(5)
    cluster.sim.nodes[2]?.pause()
    cluster.sim.run(60_000)
    cluster.sim.nodes[2]?.resume()
    cluster.sim.run(1)
    expect(cluster.writers()).toEqual([0, 1, 3, 4])
    expect(cluster.sim.runUntil(() => cluster.writers().length === 5, 20_000, 500)).toBe(true)
  })
})

describe('a cluster that scales down', () => {
  it('keeps its majority when most members leave at once', () => {
    const cluster = formed(7)
    for (const node of range(2, 7)) {
      cluster.guards[node]?.leave()
      cluster.sim.nodes[node]?.crash()
    }
    for (let second = 0; second < 40; second++) {
      cluster.sim.run(1000)
      expect(cluster.writers()).toEqual([0, 1])
    }
    expect(cluster.guards[0]?.view.members).toBe(2)
  })
})

describe('a rolling restart', () => {
  it.each(range(1, 11))('lets no new node report a minority, seed %i', (seed) => {
    const cluster = formed(5, { seed })
    for (const node of range(0, 5)) {
      cluster.guards[node]?.handOver()
      expect(cluster.sim.runUntil(() => cluster.guards[node]?.isDepartureConfirmed === true, 20_000, 50)).toBe(true)
      cluster.sim.nodes[node]?.crash()
      cluster.events[node] = []
      cluster.sim.nodes[node]?.restart(cluster.createLayer)
      cluster.sim.run(15_000)
      const statuses = cluster.events[node].flatMap((event) =>
        event.type === 'partition' ? event.view.quorumStatus : [],
      )
      expect(statuses).toEqual(['majority'])
    }
  })
})

describe('a broken link between reachable members', () => {
  it('is reported with its direction and does not affect the majority', () => {
    const cluster = formed(5, { network: { loss: 0.05 } })
    const { network } = cluster.sim
    const undo = [network.partitionOneWay([0], [1]), network.partition([2], [3])]
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual(range(0, 5))
    for (const guard of cluster.guards) {
      const [oneWay, bothWays] = [true, false].map((is) =>
        guard.view.brokenLinks.filter(({ isOneWay }) => isOneWay === is),
      )
      expect(oneWay).toEqual([{ from: 0, to: 1, isOneWay: true }])
      expect(bothWays?.map(({ from, to }) => new Set<number>([from, to]))).toEqual([new Set([2, 3])])
    }
    for (const end of undo) end()
    cluster.sim.run(30_000)
    expect(cluster.guards.flatMap(({ view }) => view.brokenLinks)).toEqual([])
    const linkEvents = (cluster.events[4] ?? []).filter(
      (event): event is LinkBrokenEvent => event.type === 'link-broken',
    )
    expect(linkEvents.at(-1)?.isBroken).toBe(false)
  })
})

describe('healing', () => {
  it('emits progress for each phase and a final report', () => {
    const unverified = range(0, 5).map(() => 0)
    const unrepaired = range(0, 5).map(() => 0)
    const data = (node: number) => ({
      replicas: 1,
      unrepaired: unrepaired[node] as number,
      unverified: unverified[node] as number,
    })
    const cluster = formed(5, { data })
    const heal = cluster.sim.network.partition([0, 1], [2, 3, 4])
    cluster.sim.run(30_000)
    for (const node of [0, 1]) {
      unverified[node] = 2
      unrepaired[node] = 9
    }
    heal()
    cluster.sim.run(30_000)
    expect(cluster.events[3]?.at(-1)).toMatchObject({ type: 'healing', phase: 'data', done: 3, total: 5 })
    unrepaired.fill(0)
    cluster.sim.run(10_000)
    expect(cluster.events[3]?.at(-1)).toMatchObject({ type: 'healing', phase: 'verification', done: 3, total: 5 })
    unverified.fill(0)
    cluster.sim.run(10_000)
    const healed = cluster.events[3]?.at(-1) as HealedEvent
    const { report } = healed
    expect(new Set<number>(report.returned)).toEqual(new Set([0, 1]))
    expect(report.isComplete).toBe(true)
    expect(report.phases.map(({ phase, done }) => [phase, done])).toEqual([
      ['membership', 5],
      ['data', 5],
      ['verification', 5],
    ])
    expect(report.missingMs).toBeGreaterThan(20_000)
  })
})
