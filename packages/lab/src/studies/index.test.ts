import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { inProject } from '../../../../test/support/project.ts'
import { contradictedVerdicts } from '../../../../test/support/studies.ts'
import { ledger } from '../experiments/claims/ledger.ts'
import { studies } from './index.ts'
import { resolveParameters } from './run-study.ts'

describe.each(studies)('the study $name', (study) => {
  it('has a README with a plot, and a row in the guide', () => {
    const folder = inProject(`packages/lab/src/studies/${study.name}`)
    expect(readFileSync(`${folder}/README.md`, 'utf8')).toContain('](result.svg)')
    expect(existsSync(`${folder}/result.svg`)).toBe(true)
    expect(readFileSync(inProject('docs/lab.md'), 'utf8')).toContain(`/${study.name}/README.md)`)
  })

  it('has valid sizes and distinct claims', () => {
    const fitting = { ...study, memoryBytes: () => 0 }
    for (const size of ['default', 'small', 'real', 'full'] as const) resolveParameters(fitting, { size })
    expect(new Set(study.claims.map(({ id }) => id)).size).toBe(study.claims.length)
  })
})

describe('the ledger', () => {
  const linked = ledger.flatMap(({ study, verdict }) => (study === undefined ? [] : [{ ...study, verdict }]))

  it('refers only to claims that exist', () => {
    const claims = studies.flatMap(({ name, claims: own }) => own.map(({ id }) => `${name} ${id}`))
    expect(linked.map(({ name, claim }) => `${name} ${claim}`).filter((link) => !claims.includes(link))).toEqual([])
  })

  it('is contradicted by a run that reaches a figure that it calls dubious', () => {
    const { name = '', claim: id = '' } = linked.find(({ verdict }) => verdict === 'dubious') ?? {}
    const run = (isInBand: boolean): string[] =>
      contradictedVerdicts(name, {
        claims: [{ id, provenance: 'unsourced', verdict: isInBand ? 'met' : 'missed', isInBand }],
      })
    expect(run(true)).not.toEqual([])
    expect(run(false)).toEqual([])
  })
})
