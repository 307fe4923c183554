import { describe, expect, it } from 'vitest'
import { copies, exchange } from '../../../../../../test/support/copies.ts'
import { HybridClock } from '../clocks/hybrid-clock.ts'
import { decodeState } from './crdt.ts'
import { LwwMap } from './lww-map.ts'
import { LwwRegister } from './lww-register.ts'
import { Replica } from './replica.ts'
import type { StampedValues } from './stamped-values.ts'

type Copy<Api> = Replica<StampedValues, Api>

describe('a map in which the last write wins', () => {
  it('has what was written last, or nothing if that was a deletion', () => {
    let now = 0
    const [a, b] = copies(LwwMap, 'ab', () => now) as [Copy<LwwMap>, Copy<LwwMap>]
    a.value.set('door', 'open')
    now = 10
    b.value.set('door', 'shut')
    b.value.set('lamp', 'on')
    exchange([a, b])
    expect([...a.value.entries()]).toEqual([
      ['door', 'shut'],
      ['lamp', 'on'],
    ])
    expect([a.value.delete('door'), a.value.delete('door')]).toEqual([true, false])
    exchange([a, b])
    expect([b.value.get('door'), [...b.value.entries()]]).toEqual([undefined, [['lamp', 'on']]])
  })

  it('lets who has seen a write overwrite it, though his clock is late', () => {
    const [a] = copies(LwwMap, 'a', () => 50_000) as [Copy<LwwMap>]
    const [b] = copies(LwwMap, 'b', () => 0) as [Copy<LwwMap>]
    a.value.set('door', 'open')
    b.receive(a.encode())
    b.value.set('door', 'shut')
    b.value.set('lamp', 'on')
    a.receive(b.encode())
    expect([a.value.get('door'), a.value.get('lamp')]).toEqual(['shut', 'on'])
  })

  it('has a key of half a character like any other', () => {
    const [a, b] = copies(LwwMap, 'ab') as [Copy<LwwMap>, Copy<LwwMap>]
    a.value.set('\ud800', 1)
    exchange([a, b])
    b.value.set('\ud800', 2)
    exchange([a, b])
    expect([a.value.get('\ud800'), [...a.value.entries()].length]).toEqual([2, 1])
  })
})

describe('a register in which the last write wins', () => {
  it('takes the same of two values with one stamp, whoever asks', () => {
    const clock = (): HybridClock => new HybridClock(() => 0, { node: 0 })
    const [a, b] = ['a', 'b'].map((replica) => new Replica(LwwRegister, { replica, clock: clock() })) as [
      Copy<LwwRegister>,
      Copy<LwwRegister>,
    ]
    a.value.set('left')
    b.value.set('right')
    exchange([a, b])
    expect([a.value.value, b.value.value]).toEqual(['right', 'right'])
  })

  it('refuses what a clock ten years ahead has written, but reads what is stored here', () => {
    const [a] = copies(LwwRegister, 'a', () => 3.2e11) as [Copy<LwwRegister>]
    const [b] = copies(LwwRegister, 'b') as [Copy<LwwRegister>]
    a.value.set('from the future')
    expect(() => b.receive(a.encode())).toThrow('a stamp of node 0 is 319999940000 ms later than any that is taken')
    expect(b.value.value).toBeUndefined()
    b.state.merge(decodeState(LwwRegister, a.encode()))
    b.value.set('now')
    a.receive(b.encode())
    expect(a.value.value).toBe('now')
  })
})
