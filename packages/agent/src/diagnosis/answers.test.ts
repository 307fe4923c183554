import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { encodeUtf8 } from '../../../hearsay/src/base/utf8.ts'
import { readOpinion, readSurvey, readView } from './answers.ts'

const READERS = [readSurvey, readView, readOpinion]
const bytesOf = (value: unknown): Uint8Array => encodeUtf8(JSON.stringify(value) ?? '')

describe('answers of other members', () => {
  it('are read as they were meant, with what later versions add left out', () => {
    const view = { members: [['n\udcff', 'alive', 3]], more: false }
    expect(readView(bytesOf({ ...view, later: 1 }))).toEqual(view)
    const opinion = { status: null, incarnation: 0, facts: [{ at: 1, type: 'fail', by: null, incarnation: 2 }] }
    expect(readOpinion(bytesOf(opinion))).toEqual(opinion)
  })

  it('may be anything, as programs behind Serf agents answer whatever they are asked', () => {
    const payloads = fc.oneof(fc.uint8Array({ maxLength: 200 }), fc.jsonValue().map(bytesOf))
    fc.assert(
      fc.property(payloads, (payload) => {
        for (const read of READERS) expect(read(payload)).toBeUndefined()
      }),
    )
    const facts = fc.record({ at: fc.anything(), type: fc.constantFrom('probe', 'suspect', 'fail'), by: fc.anything() })
    const close = fc.record({ status: fc.constant('alive'), incarnation: fc.double(), facts: fc.array(facts) })
    fc.assert(
      fc.property(close, (answer) => {
        for (const fact of readOpinion(jsonOf(answer))?.facts ?? []) expect(Number.isFinite(fact.at)).toBe(true)
      }),
    )
  })
})

/** Not everything can be JSON; then it is nothing. */
function jsonOf(value: unknown): Uint8Array {
  try {
    return bytesOf(value)
  } catch {
    return new Uint8Array(0)
  }
}
