import { expect, it } from 'vitest'
import { InvalidationParser } from './redis-invalidations.ts'

it('finds the keys and flushes of a stream, wherever its chunks end', () => {
  const invalidate = '>2\r\n$10\r\ninvalidate\r\n'
  const other = '>2\r\n$6\r\nMOVING\r\n$1\r\nx\r\n_\r\n'
  const keys = '*3\r\n$10\r\ninvalidate\r\n$0\r\n\r\n$5\r\n\r\n_\r\n\r\n'
  const stream = Buffer.from(`+OK\r\n${invalidate}${keys}+PONG\r\n${other}${invalidate}_\r\n`)
  for (let size = 1; size <= stream.length; size++) {
    const found: (string | null)[] = []
    const parser = new InvalidationParser(
      (key) => found.push(key.toString()),
      () => found.push(null),
    )
    for (let start = 0; start < stream.length; start += size) parser.write(stream.subarray(start, start + size))
    expect(found).toEqual(['invalidate', '', '\r\n_\r\n', null])
  }
})
