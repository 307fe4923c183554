import { describe, expect, it } from 'vitest'
import { createReplicas, exchange } from '../../../../../../test/support/replicas.ts'
import { HybridClock } from '../clocks/hybrid-clock.ts'
import { MAX_FUTURE_MS } from '../clocks/timestamp.ts'
import { decodeState } from './crdt.ts'
import { LwwMap } from './lww-map.ts'
import { LwwRegister } from './lww-register.ts'
import { CrdtReplica } from './replica.ts'
import type { LwwState } from './lww-state.ts'

type TestReplica<Api> = CrdtReplica<LwwState, Api>

describe('LwwMap', () => {
  it('keeps the last write or deletion of each key', () => {
    let now = 0
    const [a, b] = createReplicas(LwwMap, 'ab', () => now) as [TestReplica<LwwMap>, TestReplica<LwwMap>]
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

  it('lets a replica with a slow clock overwrite a write that it has seen', () => {
    const [a] = createReplicas(LwwMap, 'a', () => 50_000) as [TestReplica<LwwMap>]
    const [b] = createReplicas(LwwMap, 'b', () => 0) as [TestReplica<LwwMap>]
    a.value.set('door', 'open')
    b.receive(a.encode())
    b.value.set('door', 'shut')
    b.value.set('lamp', 'on')
    a.receive(b.encode())
    expect([a.value.get('door'), a.value.get('lamp')]).toEqual(['shut', 'on'])
  })
})

describe('LwwRegister', () => {
  it('resolves equal timestamps the same way on every replica', () => {
    const clock = (): HybridClock => new HybridClock(() => 0, { node: 0 })
    const [a, b] = ['a', 'b'].map((replica) => new CrdtReplica(LwwRegister, { replica, clock: clock() })) as [
      TestReplica<LwwRegister>,
      TestReplica<LwwRegister>,
    ]
    a.value.set('left')
    b.value.set('right')
    exchange([a, b])
    expect([a.value.value, b.value.value]).toEqual(['right', 'right'])
  })

  it('rejects a forged timestamp, but can overwrite one that is already stored', () => {
    const [a, b] = createReplicas(LwwRegister, 'ab') as [TestReplica<LwwRegister>, TestReplica<LwwRegister>]
    a.state.set('', { stamp: { wallMs: MAX_FUTURE_MS + 5, logical: 0, node: 0 }, value: 'forged' })
    expect(() => b.receive(a.encode())).toThrow(
      'a timestamp of node 0 is 5 ms later than the allowed clock skew permits',
    )
    expect(b.value.value).toBeUndefined()
    b.state.merge(decodeState(LwwRegister, a.encode()))
    b.value.set('now')
    a.state.merge(decodeState(LwwRegister, b.encode()))
    expect(a.value.value).toBe('now')
  })
})
