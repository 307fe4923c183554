import fc from 'fast-check'
import { expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import type { BatchHeader } from './protocol.ts'
import { Link, type LinkOwner } from './link.ts'
import { type LinkRecord, readRecords } from './records.ts'
import { join } from './rope.ts'

function end(id: number) {
  const sent: [BatchHeader, Uint8Array][] = []
  const owner: LinkOwner = {
    elapsed: () => 0,
    wake() {},
    isBusy: () => true,
    send: (_to, header, records) => sent.push([header, join(records)]),
    wakeLater: () => true,
    isFinal: () => true,
  }
  return { link: new Link(owner, id, { peer: id as PeerId, name: 'other', instance: id }), sent }
}

it('delivers each record once and in order, and confirms it only then, whichever messages are lost', () => {
  const property = fc.property(fc.array(fc.boolean(), { maxLength: 60, size: 'max' }), (losses) => {
    const a = end(1)
    const b = end(2)
    const records = Array.from({ length: 10 }, (_, shard): LinkRecord => ({ type: 'drop', shard }))
    const received: LinkRecord[] = []
    let confirmed = 0
    let messages = 0
    const deliver = (from: typeof a, { link }: typeof a): void => {
      from.link.onTick()
      from.link.flush()
      for (const [header, bytes] of from.sent.splice(0).filter(() => losses[messages++] !== true)) {
        const isNext = link.isNext(header)
        if (isNext) received.push(...readRecords(bytes, { now: 0, maxVersion: 0, maxView: 0 }))
        link.remoteId = header.from
        link.onHeader(header)
        if (isNext) link.acknowledge(header, true)
      }
    }
    for (let tick = 0; tick < 600; tick++) {
      const record = records[tick]
      if (record !== undefined) a.link.send(record, { state: 'pending', mode: 'normal', onStored: () => confirmed++ })
      deliver(a, b)
      deliver(b, a)
      expect(confirmed).toBeLessThanOrEqual(received.length)
    }
    expect([received, confirmed, a.link.isActive]).toEqual([records, 10, false])
  })
  fc.assert(property, { numRuns: 50 })
})

it('lets a batch grow while the one before it is on its way, but sends a single one at once', () => {
  const { link, sent } = end(1)
  link.remoteId = 2
  for (let shard = 0; shard < 5; shard++) {
    link.send({ type: 'drop', shard })
    link.flush()
  }
  const sizes = () => sent.map(([, bytes]) => readRecords(bytes, { now: 0, maxVersion: 0, maxView: 0 }).length)
  expect(sizes().filter(Boolean)).toEqual([1])
  link.onHeader({ from: 2, to: 1, kind: 0, sequence: 0, received: 1, stored: 0, committed: 0 })
  link.flush()
  expect(sizes().filter(Boolean)).toEqual([1, 4])
})

it('probes a member that has never answered less often than one that has stopped answering', () => {
  const probesOf = (remoteId: number): number => {
    const { link, sent } = end(1)
    link.remoteId = remoteId
    link.send({ type: 'drop', shard: 0 })
    link.flush()
    sent.length = 0
    for (let tick = 0; tick < 120; tick++) {
      link.onTick()
      link.flush()
    }
    return sent.length
  }
  expect([probesOf(0), probesOf(2)]).toEqual([10, 40])
})
