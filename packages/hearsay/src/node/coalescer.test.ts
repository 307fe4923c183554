import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../testing/index.ts'
import type { Member, NodeEvent } from './api.ts'
import { coalesce } from './coalesce.ts'
import { type CoalescedEvent, Coalescer, type MemberChange } from './coalescer.ts'

/** A coalescer in virtual time, and what comes out of it, with its time. */
class Setting {
  readonly delivered: string[] = []
  readonly coalescer: Coalescer
  #now = 0
  #timers: { readonly dueAt: number; readonly action: () => void }[] = []

  constructor() {
    this.coalescer = new Coalescer(
      (event) => this.delivered.push(`${this.#now} ${describeEvent(event)}`),
      (delayMs, action) => this.later(delayMs, action),
    )
  }

  later(delayMs: number, action: () => void): () => void {
    const timer = { dueAt: this.#now + delayMs, action }
    this.#timers.push(timer)
    return () => (this.#timers = this.#timers.filter((other) => other !== timer))
  }

  advance(ms: number): void {
    for (const until = this.#now + ms; this.#now < until; ) {
      this.#now += 100
      const due = this.#timers.filter(({ dueAt }) => dueAt <= this.#now)
      this.#timers = this.#timers.filter((timer) => !due.includes(timer))
      for (const { action } of due) action()
    }
  }

  member(type: MemberChange, name: string): void {
    this.coalescer.take({ type, at: this.#now, member: { name } as Member })
  }

  event(name: string, ltime: number, text = '', isMerged = true): void {
    const event = { name, ltime, payload: Buffer.from(text), coalesce: isMerged }
    this.coalescer.take({ type: 'event', at: this.#now, event })
  }
}

function describeEvent(event: CoalescedEvent): string {
  if ('members' in event) return `${event.type} ${event.members.map(({ name }) => name).join('+')}`
  if (event.type !== 'event') return event.type
  return `event ${event.event.name} ${event.event.ltime} ${Buffer.from(event.event.payload).toString()}`.trimEnd()
}

describe('changes of members', () => {
  it('are told together once a second was quiet', () => {
    const setting = new Setting()
    for (const name of ['a', 'b', 'c']) {
      setting.member('join', name)
      setting.advance(500)
    }
    setting.advance(5000)
    expect(setting.delivered).toEqual(['2000 join a+b+c'])
  })

  it('wait three seconds at most', () => {
    const setting = new Setting()
    for (let i = 0; i < 10; i++) {
      setting.member('join', `m${i}`)
      setting.advance(500)
    }
    setting.advance(5000)
    expect(setting.delivered).toEqual(['3000 join m0+m1+m2+m3+m4+m5', '5500 join m6+m7+m8+m9'])
  })

  it('count as the last one, and not if that is what was told before', () => {
    const setting = new Setting()
    setting.member('join', 'a')
    setting.advance(2000)
    setting.member('fail', 'a')
    setting.member('join', 'a')
    setting.member('update', 'b')
    setting.advance(2000)
    setting.member('update', 'b')
    setting.member('fail', 'a')
    setting.advance(2000)
    expect(setting.delivered).toEqual(['1000 join a', '3000 update b', '5000 fail a', '5000 update b'])
  })
})

describe('user events', () => {
  it('that may be merged are those of the latest time of their name', () => {
    const setting = new Setting()
    setting.event('deploy', 5, 'old')
    setting.event('deploy', 7, 'one')
    setting.event('deploy', 6, 'late')
    setting.event('deploy', 7, 'other')
    setting.event('config', 1)
    setting.advance(2000)
    setting.event('deploy', 3)
    setting.coalescer.end()
    expect(setting.delivered).toEqual([
      '1000 event deploy 7 one',
      '1000 event deploy 7 other',
      '1000 event config 1',
      '2000 event deploy 3',
    ])
  })

  it('that may not pass at once, as does whatever else happens', () => {
    const setting = new Setting()
    setting.event('deploy', 5, 'a', false)
    setting.event('deploy', 6, 'b', false)
    setting.coalescer.take({ type: 'gap', at: 0, missed: 3 })
    expect(setting.delivered).toEqual(['0 event deploy 5 a', '0 event deploy 6 b', '0 gap'])
  })
})

describe('a stream of events that is merged', () => {
  it('has what the node tells, together, and ends with the node', async () => {
    const network = virtualNetwork()
    const a = await network.createNode({ name: 'a' })
    const setting = new Setting()
    const merged: string[] = []
    const reading = (async () => {
      const types: NodeEvent['type'][] = ['join', 'event']
      const stream = coalesce(a.events({ types }), undefined, (delayMs, action) => setting.later(delayMs, action))
      for await (const event of stream) merged.push(describeEvent(event))
    })()
    for (const [i, name] of ['b', 'c'].entries()) {
      await network.createNode({ name, join: 'a' })
      await network.until(() => a.members().length === i + 2)
    }
    setting.advance(1000)
    await network.advance(1)
    for (const text of ['v1', 'v2']) a.sendEvent('deploy', text, { coalesce: true })
    await network.advance(1)
    await a.close()
    await reading
    expect(merged).toEqual(['join b+c', 'event deploy 2 v2'])
  })
})
