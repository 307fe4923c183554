import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Endpoint } from './endpoint.ts'
import { EndpointTable } from './endpoint-table.ts'
import { type EndpointDelta, GONE } from './messages.ts'

const [A, B, C] = [0, 1, 2] as [PeerId, PeerId, PeerId]
const ONE = Uint8Array.of(1)

function table(self: PeerId, generation = 5, most = 10): EndpointTable {
  return new EndpointTable(new Endpoint(self, generation), most)
}

/** One exchange that a table begins with another: SYN, ACK, ACK2. */
function exchange(from: EndpointTable, to: EndpointTable): void {
  const { requests, deltas } = to.compare(from.digests())
  for (const delta of deltas) from.take(delta)
  for (const delta of from.answer(requests)) to.take(delta)
}

/** Everything that is known of those who are not gone. */
function shown(one: EndpointTable): unknown[] {
  const endpoints = [...one.all()].filter(({ isGone }) => !isGone).sort((a, b) => a.peer - b.peer)
  return endpoints.map(({ digest, values }) => [digest, values])
}

describe('an exchange', () => {
  it('leaves both with the same, whatever happened before', () => {
    const step = fc.record({ kind: fc.constantFrom('beat', 'set', 'talk', 'bury'), node: fc.nat(2), with: fc.nat(2) })
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const tables = [table(A), table(B), table(C)]
        for (const { kind, node, with: other } of steps) {
          const [ours, theirs] = [tables[node] as EndpointTable, tables[other] as EndpointTable]
          if (kind === 'talk') exchange(ours, theirs)
          else if (kind === 'bury' && node === 2) ours.own.bury()
          else if (ours.own.isGone) continue
          else if (kind === 'set') ours.own.set(`k${other}`, Uint8Array.of(node))
          else ours.own.beat()
        }
        for (let i = 0; i < 2; i++) for (const a of tables) for (const b of tables) if (a !== b) exchange(a, b)
        const [first, ...others] = tables.map(shown)
        for (const other of others) expect(other).toEqual(first)
      }),
    )
  })

  it('tells of endpoints that the one who asks has never heard of', () => {
    const [ours, theirs] = [table(A), table(B)]
    theirs.take({ peer: C, generation: 1, base: 0, heartbeat: 3, values: [{ key: 'k', value: ONE, version: 2 }] })
    exchange(ours, theirs)
    expect(ours.get(C)?.get('k')).toEqual(ONE)
    expect(theirs.get(A)?.generation).toBe(5)
  })
})

describe('a delta', () => {
  const delta: EndpointDelta = { peer: B, generation: 5, base: 0, heartbeat: 4, values: [] }

  it('that leaves a gap is not taken: a value would be missing for ever', () => {
    const ours = table(A)
    expect(ours.take({ ...delta, base: 3 })).toBeUndefined()
    ours.take(delta)
    expect(ours.take({ ...delta, base: 5, heartbeat: 7 })).toBeUndefined()
    expect(ours.take({ ...delta, base: 4, heartbeat: 7 })).toMatchObject({ hasBeaten: true, isNew: false })
    expect(ours.take({ ...delta, generation: 6, base: 4 })).toBeUndefined()
  })

  it('of an earlier generation says nothing, of a later one that all before is void', () => {
    const ours = table(A)
    ours.take({ ...delta, values: [{ key: 'old', value: ONE, version: 2 }] })
    expect(ours.take({ ...delta, generation: 4, heartbeat: 99 })).toBeUndefined()
    expect(ours.take({ ...delta, generation: 6, heartbeat: 1 })).toMatchObject({ isRestart: true, hasBeaten: true })
    expect(ours.get(B)?.values).toEqual([])
  })

  it('of an endpoint that is gone is taken only in a later generation', () => {
    const ours = table(A)
    ours.take(delta)
    expect(ours.take({ ...delta, heartbeat: GONE })).toMatchObject({ endpoint: { isGone: true } })
    expect(ours.take({ ...delta, heartbeat: 99 })).toBeUndefined()
    expect(ours.get(B)?.isGone).toBe(true)
    expect(ours.take({ ...delta, generation: 6 })).toMatchObject({ isRestart: true })
  })

  it('that an unknown endpoint is gone is not kept, nor asked for: else it would be told for ever', () => {
    const ours = table(A)
    expect(ours.take({ ...delta, heartbeat: GONE })).toBeUndefined()
    expect(ours.compare([{ peer: B, generation: 5, version: GONE }]).requests).toEqual([])
  })

  it('of one endpoint too many is not taken', () => {
    const ours = table(A, 5, 2)
    ours.take(delta)
    expect(ours.take({ ...delta, peer: C })).toBeUndefined()
  })
})
