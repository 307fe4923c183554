import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { decodeRecord, encodeRecord } from './record-client.ts'

const stored = readFileSync(new URL('testdata/record-1.txt', import.meta.url), 'utf8').trim()

it('reads a record of format 1', () => {
  const content = decodeRecord(stored, 0)
  const { voters } = content.state.roster
  expect(voters.map(({ name }) => name)).toEqual(['app-0', 'app-1', 'record'])
  expect(voters[2]?.id).toBe(content.id)
  expect(content.state.views.map(({ ring }) => ring)).toEqual(['map:sessions'])
  expect(decodeRecord(encodeRecord(content), 0)).toEqual(content)
})

it.each([
  ['is cut short', stored.slice(0, 255)],
  ['has changed its case', stored.toLowerCase()],
  ['has a later format', stored.replace('hearsay-1', 'hearsay-2')],
  ['is too long', stored.padEnd(9_000_000, 'A')],
  ['is empty', ''],
])('rejects a value that %s', (_, value) => {
  expect(() => decodeRecord(value, 0)).toThrow(expect.objectContaining({ code: 'ERR_CORRUPT' }))
})
