import { afterEach, describe, expect, it } from 'vitest'
import { readScenario } from '../../experiments/scenario/read-scenario.ts'
import type { TraceEntry } from '../../../../hearsay/src/sim/index.ts'
import { Output, type OutputMode } from '../../../../agent/src/cli/output/output.ts'
import { checkDeterminism, printComparison } from './check-determinism.ts'

const SAME: TraceEntry = { at: 5, kind: 'timer', node: 1, peer: -1, tag: 2, size: 0 }
const ONE: TraceEntry = { at: 5, kind: 'emit', node: 1, peer: -1, tag: 0, size: 0, event: 'member-joined' }
const OTHER: TraceEntry = { ...ONE, event: 'member-gone' }
const DIVERGED = {
  isEqual: false,
  traceHash: '0123456789abcdef',
  events: 90,
  difference: { event: 41, first: [SAME, ONE], second: [SAME, OTHER] },
}

function printed(mode: OutputMode, print: (output: Output) => void): string {
  let text = ''
  print(
    new Output(mode, (part) => {
      text += part
    }),
  )
  return text
}

afterEach(() => {
  process.exitCode = undefined
})

describe('the determinism check', () => {
  it('compares complete runs, even if a property is violated', async () => {
    const scenario = readScenario(
      'nodes: 3\ndurationMs: 5000\nproperties: [{ never: suspicion }]\nfaults: [{ kind: crash, at: 1, nodes: [2] }]',
      's',
    )
    let text = ''
    await checkDeterminism(new Output('json', (part) => void (text += part)), scenario)
    expect(JSON.parse(text)).toMatchObject({ schema: 1, isEqual: true, difference: null })
    expect(process.exitCode).toBeUndefined()
  })

  it('reports the first entry that differs', () => {
    expect(printed('tsv', (output) => printComparison(output, DIVERGED)).split('\n')).toEqual([
      'two runs with the same seed\tdifferent',
      'first difference\tafter 41 events',
      `first run\t${JSON.stringify(ONE)}`,
      `second run\t${JSON.stringify(OTHER)}`,
      '',
    ])
  })

  it('reports a run that ends early, and a difference that does not recur', () => {
    const ended = { ...DIVERGED, difference: { event: 41, first: [SAME], second: [] } }
    expect(printed('tsv', (output) => printComparison(output, ended))).toContain('second run\tnothing')
    const { difference: _, ...rare } = DIVERGED
    expect(printed('tsv', (output) => printComparison(output, rare))).toContain('first difference\tnot reproduced')
  })
})
