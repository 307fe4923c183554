import { describe, expect, it } from 'vitest'
import { toTextLine } from './text-lines.ts'

describe('toTextLine', () => {
  it('writes time, level, message and fields, with control characters escaped', () => {
    const lines = [
      '{"level":"info","time":"2026-01-02T03:04:05.678Z","msg":"member joined","member":"web-1","n":3}\n',
      '{"level":"warn","time":"t","msg":"x\\u001b[2J","member":"a b","peer":"10.0.0.1:7946"}',
    ].map(toTextLine)
    expect(lines).toEqual([
      '2026-01-02T03:04:05.678Z INFO  member joined member=web-1 n=3\n',
      't WARN  x\\u001b[2J member="a b" peer=10.0.0.1:7946\n',
    ])
  })
})
