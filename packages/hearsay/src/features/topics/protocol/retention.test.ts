import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { BatchLog, Retention } from './retention.ts'

function append(retention: Retention, log: BatchLog, at: number, bytes = 10, count = 2): void {
  retention.append(log, { first: log.head + 1, count, after: [], payloads: new Uint8Array(bytes) }, at)
}

describe('BatchLog', () => {
  it('finds the last message before a time, unless that is among the expired ones', () => {
    const retention = new Retention({ retentionMs: 1000, maxRetainedBytes: 1e6 })
    const log = new BatchLog('t')
    for (const at of [100, 200, 300, 400]) append(retention, log, at)
    const lastBefore = (): unknown => [50, 100, 150, 200, 250, 400, 450].map((time) => log.lastBefore(time))
    expect(lastBefore()).toEqual([0, 0, 2, 2, 4, 6, 8])
    retention.expire(1250)
    expect([log.first, log.head, lastBefore()]).toEqual([5, 8, [0, 0, undefined, undefined, 4, 6, 8]])
    retention.expire(9000)
    expect([log.first, log.head, log.lastBefore(450), retention.bytes]).toEqual([9, 8, 8, 0])
  })
})

describe('Retention', () => {
  it('stays within its limit, and never evicts from a topic that is below its share', () => {
    const maxRetainedBytes = 40_000
    const steps = fc.array(fc.tuple(fc.nat(5), fc.nat(9000)), { minLength: 50 })
    fc.assert(
      fc.property(steps, (appends) => {
        const retention = new Retention({ retentionMs: 1e6, maxRetainedBytes })
        const quiet = new BatchLog('quiet')
        const logs = ['a', 'a', 'a', 'b', 'b', 'c'].map((topic) => new BatchLog(topic))
        append(retention, quiet, 0, maxRetainedBytes / 5)
        for (const [at, [index, bytes]] of appends.entries()) {
          append(retention, logs[index] as BatchLog, at, bytes)
          expect(retention.bytes).toBeLessThanOrEqual(maxRetainedBytes)
          expect(retention.bytes).toBe(logs.reduce((sum, log) => sum + log.bytes, quiet.bytes))
        }
        expect(quiet.first).toBe(1)
      }),
    )
  })
})
