import { describe, expect, it } from 'vitest'
import { TextLogFormatter } from './text-lines.ts'

describe('TextLogFormatter', () => {
  it('writes time, level, message and fields, with control characters escaped', () => {
    const lines: string[] = []
    const log = new TextLogFormatter((line) => lines.push(line))
    log.write('{"level":"info","time":"2026-01-02T03:04:05.678Z","msg":"member joined","member":"web-1","n":3}\n')
    log.write('{"level":"warn","time":"t","msg":"x\\u001b[2J","member":"a b","peer":"10.0.0.1:7946"}')
    expect(lines).toEqual([
      '2026-01-02T03:04:05.678Z INFO  member joined member=web-1 n=3\n',
      't WARN  x\\u001b[2J member="a b" peer=10.0.0.1:7946\n',
    ])
  })
})
