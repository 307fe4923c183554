import { describe, expect, it } from 'vitest'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { Stack } from '../../../core/stack.ts'
import { PLUMTREE_TAGS, RENDEZVOUS_TAGS, VALUES_TAGS } from '../../../core/tags.ts'
import { Plumtree } from '../../dissemination/index.ts'
import { Participants, Rendezvous } from '../../sampling/index.ts'
import { Simulation } from '../../../sim/index.ts'
import { HybridClock } from '../clocks/hybrid-clock.ts'
import { GCounter } from '../crdt/g-counter.ts'
import { LwwMap } from '../crdt/lww-map.ts'
import { LwwRegister } from '../crdt/lww-register.ts'
import { OrSet } from '../crdt/or-set.ts'
import type { ValuesEvent } from './events.ts'
import { Values } from './values.ts'

/** Nodes that all know one another, with a tree over everybody. */
class Town {
  readonly sim: Simulation
  readonly values: Values[] = []
  /** What each node told, but for changes. */
  readonly told: string[][] = []
  readonly #stacks: Stack[] = []
  readonly #size: number
  readonly #aheadMs: readonly number[]

  constructor(size: number, loss = 0, aheadMs: readonly number[] = []) {
    this.#size = size
    this.#aheadMs = aheadMs
    this.sim = new Simulation({ seed: 1, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 5 }, loss } })
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event as ValuesEvent))
    for (let i = 0; i < size; i++) this.sim.addNode((env) => this.#make(env))
    for (const [i, stack] of this.#stacks.entries()) {
      for (let other = 0; other < size; other++) if (other !== i) stack.onEvent(joined(other))
    }
    this.sim.run(5000)
  }

  at(node: number): Values {
    return this.values[node] as Values
  }

  /** Messages of the layer that were sent so far, by kind. */
  get sent(): Readonly<Record<keyof typeof VALUES_TAGS, number>> {
    const { byTag } = this.sim.counters
    const count = (tag: number): number => byTag[tag] as number
    return { digest: count(VALUES_TAGS.digest), part: count(VALUES_TAGS.part), more: count(VALUES_TAGS.more) }
  }

  #make(env: Env): Stack {
    const stack = new Stack(env)
    const members = stack.add({}, (own) => new Participants(own))
    const neighbours = Array.from({ length: this.#size }, (_, i) => i as PeerId).filter((peer) => peer !== env.self)
    const everybody: PeerSampler = { neighbours, sample: (count) => members.sample(count) }
    const broadcasts = stack.add(PLUMTREE_TAGS, (own) => new Plumtree(own, everybody))
    const meetings = stack.add(RENDEZVOUS_TAGS, (own) => new Rendezvous(own, `n${env.self}`, members))
    const clock = new HybridClock(() => env.now() + (this.#aheadMs[env.self] ?? 0), { node: env.self })
    const ports = { broadcasts, meetings, members }
    this.values[env.self] = stack.add(VALUES_TAGS, (own) => new Values(own, `n${env.self}`, clock, ports))
    this.#stacks[env.self] = stack
    return stack
  }

  #onEvent(node: number, event: ValuesEvent): void {
    const told = (this.told[node] ??= [])
    if (event.type === 'value-ready') told.push(`${event.name} ready`)
    else if (event.type === 'value-refused') told.push(`${event.name} of ${event.peer}: ${event.reason}`)
  }
}

function joined(peer: number): Event {
  return { type: 'member-joined', member: { node: `n${peer}`, peer, versions: [] } } as unknown as Event
}

describe('a replicated value', () => {
  it('is the same for all who have it open, a moment after a change', () => {
    const town = new Town(5)
    const [a, b] = [town.at(0).open('likes', GCounter), town.at(3).open('likes', GCounter)]
    for (let i = 0; i < 100; i++) a.value.add(1)
    b.value.add(10)
    town.sim.run(50)
    expect([a.value.value, b.value.value]).toEqual([110, 110])
  })

  it('is sent once for all changes of a moment', () => {
    const town = new Town(2)
    const [a] = [town.at(0).open('likes', GCounter), town.at(1).open('likes', GCounter)]
    const other = town.at(0).open('names', OrSet)
    town.sim.run(10_000)
    const gossips = (): number => town.sim.counters.byTag[PLUMTREE_TAGS.gossip] as number
    const before = gossips()
    for (let i = 0; i < 100; i++) a.value.add(1)
    other.value.add('x')
    town.sim.run(100)
    expect(gossips() - before).toBe(1)
  })

  it('is there for latecomers as long as anybody has it open, and no longer', () => {
    const town = new Town(20)
    const first = town.at(0).open('names', OrSet)
    first.value.add('x')
    town.sim.run(2000)
    const second = town.at(7).open('names', OrSet)
    town.sim.run(100)
    expect([second.value.values(), town.told[7]]).toEqual([['x'], ['names ready']])
    second.value.add('y')
    town.at(7).close('names') // what it has just written is sent before
    town.sim.run(100)
    expect(new Set(first.value.values())).toEqual(new Set(['x', 'y']))
    town.at(0).close('names')
    town.sim.run(100)
    const third = town.at(7).open('names', OrSet)
    town.sim.run(3000)
    expect([third.value.values(), town.told[7]]).toEqual([[], ['names ready', 'names ready']])
    expect(third.replica).not.toBe(second.replica)
  })

  it('brings what changed on both sides of a cut together, then rests', () => {
    const town = new Town(10)
    const copies = town.values.map((values) => values.open('names', OrSet))
    const heal = town.sim.network.partition([0, 1, 2, 3, 4], [5, 6, 7, 8, 9])
    for (const [i, copy] of copies.entries()) copy.value.add(i)
    town.sim.run(100_000)
    expect(copies.map(({ value }) => value.values().length)).toEqual(Array.from({ length: 10 }, () => 5))
    heal()
    town.sim.run(200_000)
    expect(new Set(copies.map((copy) => copy.encode().join())).size).toBe(1)
    expect(copies[0]?.value.values()).toHaveLength(10)
    const before = town.sent
    town.sim.run(640_000)
    expect(town.sent).toMatchObject({ part: before.part, more: before.more })
    expect((town.sent.digest - before.digest) / copies.length).toBeLessThan(20) // one in 48 s
  })

  it('may be much larger than a message, where a part in ten is lost', () => {
    const town = new Town(2, 0.1)
    const first = town.at(0).open('map', LwwMap)
    for (let i = 0; i < 300; i++) first.value.set(`key ${i}`, 'x'.repeat(1000))
    town.sim.run(1000)
    const second = town.at(1).open('map', LwwMap)
    second.value.set('own', 1)
    town.sim.run(30_000)
    expect([second.value.get('key 299'), first.value.get('own')]).toEqual(['x'.repeat(1000), 1])
    expect(town.sent.more).toBeGreaterThan(5)
  })

  it('is never merged with one of another kind: both nodes name the other', () => {
    const town = new Town(3)
    const counter = town.at(0).open('x', GCounter)
    counter.value.add(5)
    town.sim.run(2000)
    const set = town.at(1).open('x', OrSet)
    set.value.add('y')
    town.sim.run(5000)
    expect([counter.value.value, set.value.values()]).toEqual([5, ['y']])
    expect(town.told[0]).toContain('x of 1: its kind is or-set there, and g-counter here')
    expect(town.told[1]).toContain('x of 0: its kind is g-counter there, and or-set here')
    expect(town.told[1]).toContain('x ready') // there is nobody to wait for
  })

  it('does not take over what a clock far ahead has stamped, and says whose', () => {
    const town = new Town(2, 0, [86_400_000])
    const [ahead, right] = [town.at(0).open('x', LwwRegister), town.at(1).open('x', LwwRegister)]
    ahead.value.set('tomorrow')
    town.sim.run(5000)
    expect(right.value.value).toBeUndefined()
    expect(town.told[1]?.find((line) => line.includes('later than any that is taken'))).toMatch(/^x of 0: .*node 0/)
  })
})
