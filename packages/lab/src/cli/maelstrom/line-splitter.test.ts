import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { LineSplitter } from './line-splitter.ts'

/** Returns the lines, with "…" in place of each overlong line. */
function split(chunks: readonly Uint8Array[], maxLength = 100): string[] {
  const lines: string[] = []
  const splitter = new LineSplitter(
    maxLength,
    (line) => lines.push(line),
    () => lines.push('…'),
  )
  for (const chunk of chunks) splitter.write(chunk)
  splitter.end()
  return lines
}

describe('LineSplitter', () => {
  it('returns the same lines for any chunking, even inside a multi-byte character', () => {
    const text = '{"a":"ü"}\n\n{"b":"✓"}\n{"c":3}'
    fc.assert(
      fc.property(fc.array(fc.nat(Buffer.byteLength(text)), { maxLength: 8 }), (cuts) => {
        const bytes = Buffer.from(text)
        const places = [0, ...cuts.sort((a, b) => a - b), bytes.length]
        const chunks = places.slice(1).map((end, i) => bytes.subarray(places[i], end))
        expect(split(chunks)).toEqual(['{"a":"ü"}', '{"b":"✓"}', '{"c":3}'])
      }),
    )
  })

  it('drops and reports an overlong line, then reads the next one', () => {
    const chunks = ['short\n', 'x'.repeat(60), 'x'.repeat(60), 'x'.repeat(60), '\nnext\n'].map((text) =>
      Buffer.from(text),
    )
    expect(split(chunks)).toEqual(['short', '…', 'next'])
  })
})
