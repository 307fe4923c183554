import { readFileSync } from 'node:fs'
import { virtualNetwork } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { AgentMetrics } from '../../packages/agent/src/metrics/agent-metrics.ts'
import { inProject } from '../support/project.ts'

describe('the metrics reference', () => {
  it('lists exactly the exported metrics, with their types and help texts', async () => {
    const rows = readFileSync(inProject('docs/reference/metrics.md'), 'utf8')
      .split('\n')
      .filter((line) => line.startsWith('| `'))
      .map((row) => row.split('|').map((cell) => cell.trim()))
      .map(([, name, type, , meaning]) => [name, type, meaning])
    const { all } = new AgentMetrics(await virtualNetwork().createNode(), {} as never, ['memberlist_client'])
    expect(rows).toEqual(all.map(({ name, type, help }) => [`\`${name}\``, type, help]))
    expect(new Set(all.map(({ name }) => name)).size).toBe(all.length)
  })
})
