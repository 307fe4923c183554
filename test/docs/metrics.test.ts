import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { FAMILIES, MEMBERLIST_CLIENT, HISTOGRAMS } from '../../packages/agent/src/metrics/families.ts'
import { inProject } from '../support/project.ts'

describe('the metrics reference', () => {
  it('lists exactly the exported metrics, with their types and help texts', () => {
    const rows = readFileSync(inProject('docs/reference/metrics.md'), 'utf8')
      .split('\n')
      .filter((line) => line.startsWith('| `'))
      .map((row) => row.split('|').map((cell) => cell.trim()))
      .map(([, name, type, , meaning]) => [name, type, meaning])
    const times = HISTOGRAMS.map((family) => ({ ...family, type: 'histogram' }))
    const all = [...FAMILIES, ...times, ...MEMBERLIST_CLIENT].map(({ name, type, help }) => [`\`${name}\``, type, help])
    expect(rows).toEqual(all)
  })
})
