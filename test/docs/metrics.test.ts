import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { FAMILIES, MEMBERLIST_CLIENT, TIMES } from '../../packages/agent/src/metrics/families.ts'
import { inProject } from '../support/project.ts'

describe('the page of metrics', () => {
  it('has each with its type and what it means, and no other', () => {
    const rows = readFileSync(inProject('docs/reference/metrics.md'), 'utf8')
      .split('\n')
      .filter((line) => line.startsWith('| `'))
      .map((row) => row.split('|').map((cell) => cell.trim()))
      .map(([, name, type, , meaning]) => [name, type, meaning])
    const times = TIMES.map((family) => ({ ...family, type: 'histogram' }))
    const all = [...FAMILIES, ...times, ...MEMBERLIST_CLIENT].map(({ name, type, help }) => [`\`${name}\``, type, help])
    expect(rows).toEqual(all)
  })
})
