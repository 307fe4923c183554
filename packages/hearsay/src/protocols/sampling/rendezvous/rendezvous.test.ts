import { describe, expect, it } from 'vitest'
import { sha256 } from '../../../base/sha256.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { MetEvent } from '../../../core/ports.ts'
import { Stack } from '../../../core/stack.ts'
import { RENDEZVOUS_TAGS } from '../../../core/tags.ts'
import { Simulation } from '../../../sim/index.ts'
import { Participants } from '../participants.ts'
import { Keepers } from './keepers.ts'
import { Rendezvous } from './rendezvous.ts'

const CHESS = sha256(Uint8Array.of(1))
const GO = sha256(Uint8Array.of(2))

/** Nodes that all know one another. */
class Town {
  readonly sim = new Simulation({ seed: 1 })
  readonly stacks: Stack[] = []
  readonly meetings: Rendezvous[] = []
  /** By node: whom it was told of last, and how often it was told of somebody. */
  readonly met: (readonly number[])[] = []

  constructor(size: number) {
    this.sim.onEvent(({ index }, event) => {
      if (event.type === 'met') this.met[index] = (event as MetEvent).peers.toSorted((a, b) => a - b)
    })
    for (let i = 0; i < size; i++) this.sim.addNode((env) => this.make(env))
    for (let i = 0; i < size; i++) this.tell('member-joined', i)
  }

  make(env: Env): Stack {
    const stack = new Stack(env)
    const participants = stack.add({}, (own) => new Participants(own))
    this.meetings[env.self] = stack.add(RENDEZVOUS_TAGS, (own) => new Rendezvous(own, `n${env.self}`, participants))
    this.stacks[env.self] = stack
    return stack
  }

  /** Everybody hears that a member has come or gone. */
  tell(type: 'member-joined' | 'member-gone', peer: number): void {
    for (const [i, stack] of this.stacks.entries()) if (i !== peer) stack.onEvent(fact(type, peer))
  }

  /** Whom a node is told of when it looks. */
  look(node: number, interest: Uint8Array): readonly number[] | undefined {
    this.met[node] = []
    this.meetings[node]?.look(interest)
    this.sim.run(100)
    return this.met[node]
  }

  /** Where the list of an interest is kept. */
  keepers(interest: Uint8Array): number[] {
    const keepers = new Keepers(interest, 3)
    for (const { index, state } of this.sim.nodes) if (state === 'up') keepers.offer(`n${index}`, index as PeerId)
    return keepers.peers
  }
}

function fact(type: string, peer: number): Event {
  return { type, member: { node: `n${peer}`, peer: peer as PeerId, versions: [] } } as Event
}

describe('a rendezvous', () => {
  it('tells whoever looks of those with the same interest, until they leave it', () => {
    const town = new Town(50)
    for (const node of [3, 20, 40]) town.meetings[node]?.attend(CHESS)
    town.meetings[7]?.attend(GO)
    town.sim.run(100)
    expect(town.look(11, CHESS)).toEqual([3, 20, 40])
    expect([town.look(20, CHESS), town.look(3, GO), town.look(7, GO)]).toEqual([[3, 40], [7], []])
    town.meetings[20]?.leave(CHESS)
    town.sim.run(100)
    expect([town.look(11, CHESS), town.look(20, CHESS)]).toEqual([
      [3, 40],
      [3, 40],
    ])
  })

  it('goes on when its keepers fail, when others come in their place, and when one forgets', () => {
    const town = new Town(20)
    const [first, second, third] = town.keepers(CHESS) as [number, number, number]
    const [here, there] = [0, 1, 2, 3, 4].filter((node) => ![first, second, third].includes(node)) as [number, number]
    town.meetings[here]?.attend(CHESS)
    town.sim.run(100)
    for (const keeper of [first, second, third]) town.sim.nodes[keeper]?.crash()
    for (const keeper of [first, second, third]) town.tell('member-gone', keeper)
    town.sim.run(100)
    expect(town.look(there, CHESS)).toEqual([here])
    for (const keeper of [first, second, third]) town.sim.nodes[keeper]?.restart((env) => town.make(env))
    for (let i = 0; i < 20; i++) town.tell('member-joined', i)
    town.sim.run(100)
    expect(town.look(there, CHESS)).toEqual([here])
    for (const keeper of [first, second, third]) {
      town.sim.nodes[keeper]?.crash()
      town.sim.nodes[keeper]?.restart((env) => town.make(env)) // so quickly that nobody hears of it
      for (let i = 0; i < 20; i++) if (i !== keeper) town.stacks[keeper]?.onEvent(fact('member-joined', i))
    }
    expect(town.look(there, CHESS)).toEqual([])
    town.sim.run(30_000)
    expect(town.look(there, CHESS)).toEqual([here])
  })

  it('forgets who fails, and whoever says nothing any more', () => {
    const town = new Town(10)
    town.meetings[2]?.attend(CHESS)
    town.sim.run(100)
    town.sim.nodes[2]?.crash()
    const other = town.keepers(CHESS).includes(5) ? 6 : 5
    expect(town.look(other, CHESS)).toEqual([2])
    town.sim.run(91_000)
    expect(town.look(other, CHESS)).toEqual([])
  })

  it('works for a node that is alone', () => {
    const town = new Town(1)
    town.meetings[0]?.attend(CHESS)
    expect([town.met[0], town.look(0, GO)]).toEqual([[], []])
  })

  it('chooses keepers by chance, and the others stay when one goes', () => {
    const interests = Array.from({ length: 300 }, (_, i) => sha256(Uint8Array.of(i & 255, i >> 8)))
    const keepersAmong = (interest: Uint8Array, members: readonly number[]): PeerId[] => {
      const keepers = new Keepers(interest, 3)
      for (const member of members) keepers.offer(`n${member}`, member as PeerId)
      return keepers.peers
    }
    const all = Array.from({ length: 10 }, (_, i) => i)
    const load = all.map(() => 0)
    for (const interest of interests) {
      const before = keepersAmong(interest, all)
      for (const keeper of before) load[keeper] = (load[keeper] as number) + 1
      const after = keepersAmong(interest, all.slice(1).toReversed())
      expect(after.filter((keeper) => before.includes(keeper))).toEqual(before.filter((keeper) => keeper !== 0))
    }
    for (const count of load) expect(Math.abs(count - 90)).toBeLessThan(45)
  })
})
