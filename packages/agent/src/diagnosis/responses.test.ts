import fc from 'fast-check'
import { encodeUtf8 } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { readOpinion, readSurvey, readView } from './responses.ts'

const READERS = [readSurvey, readView, readOpinion]
const bytesOf = (value: unknown): Uint8Array => encodeUtf8(JSON.stringify(value) ?? '')

describe('diagnostic responses', () => {
  it('are parsed, ignoring fields added by later versions', () => {
    const view = { members: [['n\udcff', 'alive', 3]], more: false }
    expect(readView(bytesOf({ ...view, later: 1 }))).toEqual(view)
    const entries = [{ at: 1, type: 'fail', by: null, incarnation: 2 }]
    const opinion = { status: null, incarnation: 0 }
    expect(readOpinion(bytesOf({ ...opinion, entries }))).toEqual({ ...opinion, entries })
  })

  it('may be arbitrary data, because Serf event handlers can respond to any query', () => {
    const payloads = fc.oneof(fc.uint8Array({ maxLength: 200 }), fc.jsonValue().map(bytesOf))
    fc.assert(
      fc.property(payloads, (payload) => {
        for (const read of READERS) expect(read(payload)).toBeUndefined()
      }),
    )
    const entries = fc.record({
      at: fc.anything(),
      type: fc.constantFrom('probe', 'suspect', 'fail'),
      by: fc.anything(),
    })
    const close = fc.record({ status: fc.constant('alive'), incarnation: fc.double(), entries: fc.array(entries) })
    fc.assert(
      fc.property(close, (response) => {
        for (const entry of readOpinion(jsonOf(response))?.entries ?? []) expect(Number.isFinite(entry.at)).toBe(true)
      }),
    )
  })
})

/** Returns an empty payload for values that cannot be serialized. */
function jsonOf(value: unknown): Uint8Array {
  try {
    return bytesOf(value)
  } catch {
    return new Uint8Array(0)
  }
}
