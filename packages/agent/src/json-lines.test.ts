import { describe, expect, it } from 'vitest'
import { jsonLines } from './json-lines.ts'

async function read(...chunks: Uint8Array[]): Promise<unknown[]> {
  const values: unknown[] = []
  for await (const value of jsonLines(chunks)) values.push(value)
  return values
}

describe('jsonLines', () => {
  const bytes = Buffer.from('{"a":"grüß"}\n\n[1]\n{"torn"')

  it('parses input split at any byte, even within a character', async () => {
    for (let at = 0; at <= bytes.length; at++)
      expect(await read(bytes.subarray(0, at), bytes.subarray(at))).toEqual([{ a: 'grüß' }, [1]])
  })

  it('yields nothing for empty input', async () => {
    expect(await read()).toEqual([])
  })

  it('throws on invalid JSON', async () => {
    await expect(read(Buffer.from('{"a":1}\nnonsense\n'))).rejects.toThrow(SyntaxError)
  })
})
