import { describe, expect, it } from 'vitest'
import { answer as flashSale } from './flash-sale/answer.ts'
import { study as flashSaleStudy } from './flash-sale/study.ts'
import { compareMethods } from './lightning/answer.ts'
import { answer as liveStreaming } from './live-streaming/answer.ts'
import { type Measured, measured } from './measured.ts'
import { compareForwarding, answer as messaging } from './messaging/answer.ts'
import { answer as multiRegion } from './multi-region/answer.ts'
import { study as multiRegionStudy } from './multi-region/study.ts'
import { answer as objectRepair } from './object-repair/answer.ts'
import { answer as regionalContent } from './regional-content/answer.ts'
import { answer as rideMatching } from './ride-matching/answer.ts'
import { resolveParameters } from './run-study.ts'
import { conclude } from './swim-at-scale/answer.ts'

/** Returns measurements in which every name that is not given has the value `rest`. */
function given(values: Record<string, number>, rest = 0): Measured {
  return measured(new Proxy(values, { get: (_, name: string) => values[name] ?? rest }))
}

describe('the conclusion of a study follows its measurements', () => {
  it.each([
    [1, 1, /^Yes/],
    [1, 300, /^Only in speed/],
    [30, 1, /^Only in traffic: reconciliation is slower than flooding every 5 s/],
    [6.98, 203, /^No: reconciliation ties with flooding every 5 s, although it is faster.*more bytes than either/],
  ])('lightning, with reconciliation in %d s and %d bytes', (seconds, bytes, expected) => {
    const slow = { 'staggered-mean-s': 86, 'staggered-bytes': 177 }
    const fast = { 'fast-flood-mean-s': 7.32, 'fast-flood-bytes': 180 }
    const own = { 'reconciled-mean-s': seconds, 'reconciled-bytes': bytes }
    expect(compareMethods(given({ ...slow, ...fast, ...own }))).toMatch(expected)
  })

  it.each([
    [98, 1, /^Yes/],
    [90, 1, /^Only in part/],
    [90, 6, /^No/],
  ])('multi-region, with %d percent in 200 ms and the last server after %d s', (percent, seconds, expected) => {
    const values = { 'cache-in-200-ms-percent': percent, 'cache-slowest-s': seconds, 'cache-reached-percent': 100 }
    expect(multiRegion(given(values), resolveParameters(multiRegionStudy, {}), ['cache', 'sketch'])[0]).toMatch(
      expected,
    )
  })

  it('swim-at-scale', () => {
    const safe = { 'plan-false-deaths': 0, 'memberlist-false-deaths': 0, 'plan-detection-mean-s': 9 }
    expect(conclude(given({ ...safe, 'memberlist-detection-mean-s': 12 }, 2))).toMatch(/"planned".*Every faster/)
    expect(conclude(given({ ...safe, 'memberlist-detection-mean-s': 1 }, 2))).toMatch(/"memberlist".*No other/)
    expect(conclude(given({}, 2))).toMatch(/^None/)
  })

  it('flash-sale', () => {
    const context = { parameters: resolveParameters(flashSaleStudy, {}), isReal: false }
    expect(flashSale(given({ 'on-time-share': 1 }), context, 2)[0]).toMatch(/^Yes.*No unit was oversold/)
    expect(flashSale(given({ 'oversold-units': 2 }), context, 2)[0]).toMatch(/^No.*2 units were oversold/)
  })

  it('live-streaming', () => {
    expect(liveStreaming(given({}), 0.25)[0]).toMatch(/^No/)
    expect(liveStreaming(given({ 'rebuffering-saved-points': 2 }), 0.25)[0]).toMatch(/^Yes/)
  })

  it('messaging', () => {
    expect(messaging(given({}), 3, false)[0]).toMatch(/^Yes/)
    expect(messaging(given({ 'lost-messages': 1 }), 3, false)[0]).toMatch(/^No/)
    const compare = (gossipMs: number): string =>
      compareForwarding(given({ 'home-acceptance-p90-ms': 1749, 'gossip-acceptance-p90-ms': gossipMs }, 286))
    expect(compare(100)).toContain('beats')
    expect(compare(290)).toContain('no better')
    expect(compare(1700)).toContain('does not')
  })

  it('object-repair', () => {
    const repair = { regions: 4, isReal: false, comparisonBytes: 1, listingBytes: 1, fetchedBytes: 1 }
    expect(objectRepair(given({}), repair)[0]).toMatch(/^Yes/)
    expect(objectRepair(given({ 'wrong-objects': 1 }), repair)[0]).toMatch(/^No/)
  })

  it('regional-content', () => {
    const parameters = { nodes: 45, servers: 300, uniformShare: 0.2 }
    expect(regionalContent(given({ 'bytes-saved-percent': 44 }), parameters)[0]).toMatch(/saves 44%.*no state/)
    expect(regionalContent(given({ 'weighted-starved-states': 2 }), parameters)[0]).toMatch(/saves no.*2 states/)
  })

  it('ride-matching', () => {
    expect(rideMatching(given({}), 10, false)[0]).toMatch(/^Yes/)
    expect(rideMatching(given({ 'double-assignments': 1 }), 10, false)[0]).toMatch(/^No/)
  })
})
