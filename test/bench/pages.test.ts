import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { withMainRows, withSection } from '../../bench/all/pages.ts'
import { TABLE_HEAD } from '../../bench/all/table.ts'
import { inProject } from '../support/project.ts'

const RESULTS = readFileSync(inProject('docs/benchmark-results.md'), 'utf8')
const MANUAL = readFileSync(inProject('docs/performance.md'), 'utf8')
const WORST = '| request: new | library | 7 bytes | node:https | µs CPU | 1,200 | 1 | **1,200** | 2 |'

test('the manual has the figures of the page of results', () => {
  expect(withMainRows(MANUAL, RESULTS)).toBe(MANUAL)
})

test('a part replaces only its own rows, and the manual gets the worst row', () => {
  const results = withSection(RESULTS, 'rpc', `${TABLE_HEAD}\n${WORST}\n`)
  const lines = new Set(results.split('\n'))
  const removed = RESULTS.split('\n').filter((line) => line.startsWith('|') && !lines.has(line))
  expect(new Set(removed.map((line) => line.slice(2, line.indexOf(':'))))).toEqual(new Set(['request', 'ring']))
  expect(withMainRows(MANUAL, results)).toContain(`${WORST}\n\n`)
})
