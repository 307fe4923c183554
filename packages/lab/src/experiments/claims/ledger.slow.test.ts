import { describe, expect, it } from 'vitest'
import { experiments } from '../index.ts'
import { ledger } from './ledger.ts'
import { ledgerSections } from './ledger-sections.ts'

describe('ledger', () => {
  it('has unique entries in the order of the document', () => {
    expect(new Set(ledger.map(({ id }) => id)).size).toBe(ledger.length)
    for (const section of Object.keys(ledgerSections)) {
      const lines = ledger.filter((entry) => entry.section === section).map(({ line }) => line)
      expect(lines.length).toBeGreaterThan(0)
      expect(lines).toEqual(lines.toSorted((a, b) => a - b))
    }
  })

  it('has an entry for each of the 167 statements', () => {
    const counts = Object.keys(ledgerSections).map((name) => ledger.filter(({ section }) => section === name).length)
    expect(counts).toEqual([25, 12, 18, 16, 14, 11, 11, 41, 19])
  })

  it('omits the figures of unverifiable statements', () => {
    const unverifiable = ledger.filter(({ verdict }) => verdict === 'unverifiable')
    expect(unverifiable.length).toBeGreaterThan(0)
    for (const { statement, method } of unverifiable) {
      expect(statement).not.toMatch(/\d/)
      expect(method).toBe('not checkable')
    }
  })

  it('calls a statement wrong only with a source or a check, and never from memory or from a study’s model', () => {
    const unsupported = ledger.filter(({ verdict, provenance, sources = [], run }) => {
      const hasEvidence = sources.length > 0 || run !== undefined
      return verdict === 'wrong' && (provenance === 'memory' || !hasEvidence)
    })
    expect(unsupported.map(({ id }) => id)).toEqual([])
  })

  it('refers only to existing experiments', () => {
    const ids = experiments.map(({ id }) => id)
    for (const { experiment } of ledger) if (experiment !== undefined) expect(ids).toContain(experiment)
  })

  it('has a check or an experiment for every statement that a simulation can decide', () => {
    const unchecked = ledger.filter(
      ({ method, run, experiment, study }) =>
        (method === 'simulation' || method === 'loopback') && !run && !study && experiment === undefined,
    )
    expect(unchecked.map(({ id }) => id)).toEqual([])
  })

  it('attaches checks only to simulation and formula entries', () => {
    for (const { run, method } of ledger) if (run !== undefined) expect(['simulation', 'formula']).toContain(method)
  })

  for (const { id, run, verdict, statement } of ledger) {
    if (run === undefined) continue
    it(`${id}: the check returns "${verdict}" for: ${statement}`, () => {
      const result = run.run(1)
      expect([result.verdict, result.figures]).toEqual([verdict, expect.anything()])
      for (const { value } of Object.values(result.figures)) expect(value).toBeGreaterThanOrEqual(0)
    })
  }
})
