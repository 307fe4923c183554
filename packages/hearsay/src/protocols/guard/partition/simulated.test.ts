import { describe, expect, it } from 'vitest'
import { GuardedCluster, type GuardedOptions } from '../../../../../../test/partition/guarded-cluster.ts'
import type { HealedEvent, LinkCutEvent } from './events.ts'

/** A cluster that has formed. */
function formed(nodes: number, more: Partial<GuardedOptions> = {}): GuardedCluster {
  const cluster = new GuardedCluster({ seed: 1, nodes, ...more })
  expect(cluster.sim.runUntil(() => cluster.writers().length === nodes, 60_000, 500)).toBe(true)
  return cluster
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i)
}

describe('a cluster that is cut', () => {
  it.each([1, 2])('in two unequal parts has one that writes, and grows together again, seed %i', (seed) => {
    const cluster = formed(5, { seed, network: { loss: 0.1 } })
    const heal = cluster.sim.network.partition(range(0, 2), range(2, 5))
    cluster.sim.run(15_000)
    expect(cluster.writers()).toEqual(range(2, 5))
    cluster.sim.run(30_000)
    expect(cluster.writers()).toEqual(range(2, 5))
    heal()
    expect(cluster.sim.runUntil(() => cluster.writers().length === 5, 20_000, 500)).toBe(true)
  })

  it('in exact halves has none that writes', () => {
    const cluster = formed(4)
    cluster.sim.network.partition(range(0, 2), range(2, 4))
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual([])
    for (const node of range(0, 2)) cluster.guards[node]?.giveUpMissing()
    cluster.sim.run(10_000)
    expect(cluster.writers()).toEqual(range(0, 2))
  })

  it('keeps its majority where most die one after the other, and nowhere else when they start anew', () => {
    const cluster = formed(5)
    for (const node of range(0, 3)) {
      cluster.sim.nodes[node]?.crash()
      cluster.sim.run(25_000)
    }
    expect(cluster.writers()).toEqual([3, 4])
    cluster.sim.network.partition(range(0, 3), range(3, 5))
    for (const node of range(0, 3)) cluster.sim.nodes[node]?.restart(cluster.make)
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual([3, 4])
  })
})

describe('a node that did not run for a while', () => {
  it('does not write on as if nothing had happened, until it has heard the others', () => {
    const cluster = formed(5)
    cluster.sim.nodes[2]?.pause()
    cluster.sim.run(60_000)
    cluster.sim.nodes[2]?.resume()
    cluster.sim.run(1)
    expect(cluster.writers()).toEqual([0, 1, 3, 4])
    expect(cluster.sim.runUntil(() => cluster.writers().length === 5, 20_000, 500)).toBe(true)
  })
})

describe('a cluster that is made smaller', () => {
  it('is not taken for one that is cut, though most leave at once', () => {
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

describe('a link that is cut while others reach both ends', () => {
  it('is named, with its direction, and costs nobody the majority', () => {
    const cluster = formed(5, { network: { loss: 0.05 } })
    const { network } = cluster.sim
    const undo = [network.cut([0], [1]), network.partition([2], [3])]
    cluster.sim.run(60_000)
    expect(cluster.writers()).toEqual(range(0, 5))
    for (const guard of cluster.guards) {
      const [oneWay, bothWays] = [true, false].map((is) => guard.view.cuts.filter(({ isOneWay }) => isOneWay === is))
      expect(oneWay).toEqual([{ from: 0, to: 1, isOneWay: true }])
      expect(bothWays?.map(({ from, to }) => new Set<number>([from, to]))).toEqual([new Set([2, 3])])
    }
    for (const end of undo) end()
    cluster.sim.run(30_000)
    expect(cluster.guards.flatMap(({ view }) => view.cuts)).toEqual([])
    const told = (cluster.told[4] ?? []).filter((event): event is LinkCutEvent => event.type === 'link-cut')
    expect(told.at(-1)?.isCut).toBe(false)
  })
})

describe('a healing', () => {
  it('is told phase by phase, with a report at the end', () => {
    const digests = range(0, 5).map(() => 1)
    const unrepaired = range(0, 5).map(() => 0)
    const data = (node: number) => ({ unrepaired: unrepaired[node] as number, digest: digests[node] as number })
    const cluster = formed(5, { data })
    const heal = cluster.sim.network.partition([0, 1], [2, 3, 4])
    cluster.sim.run(30_000)
    for (const node of [0, 1]) [digests[node], unrepaired[node]] = [2, 9]
    heal()
    cluster.sim.run(30_000)
    expect(cluster.told[3]?.at(-1)).toMatchObject({ type: 'healing', phase: 'data', done: 3, total: 5 })
    unrepaired.fill(0)
    cluster.sim.run(10_000)
    expect(cluster.told[3]?.at(-1)).toMatchObject({ type: 'healing', phase: 'verification', done: 3, total: 5 })
    digests.fill(3)
    cluster.sim.run(10_000)
    const healed = cluster.told[3]?.at(-1) as HealedEvent
    const { report } = healed
    expect(new Set<number>(report.returned)).toEqual(new Set([0, 1]))
    expect(report.isComplete).toBe(true)
    expect(report.phases.map(({ phase, done }) => [phase, done])).toEqual([
      ['membership', 5],
      ['data', 5],
      ['verification', 5],
    ])
    expect(report.missedMs).toBeGreaterThan(20_000)
  })
})
