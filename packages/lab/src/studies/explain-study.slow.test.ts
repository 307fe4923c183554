import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import { Output } from '../../../agent/src/cli/output/output.ts'
import { printStudy } from '../cli/studies/print-study.ts'
import { evaluateClaims } from '../experiments/evaluate-claims.ts'
import { studies } from './index.ts'
import { INTRODUCTIONS, type Introduction } from './introductions.ts'
import { runStudy, type StudyRun } from './run-study.ts'
import type { Study } from './study.ts'

/** Prints a run, checks that it fits 80 columns, and returns the text as one line. */
function printed(study: Study, run: StudyRun, hasClaims = false): string {
  let text = ''
  printStudy(new Output('human', (more) => (text += stripVTControlCharacters(more))), study, run, hasClaims, 80)
  expect(text.split('\n').filter((line) => line.length > 80)).toEqual([])
  expect(text).not.toMatch(/undefined|NaN|\bnotes\b/)
  return text.replace(/\s+/g, ' ')
}

/** Returns the run with only the claims of one provenance, each with a measurement outside its range. */
function contradict(study: Study, run: StudyRun, provenance: string): StudyRun {
  const claims = study.claims
    .filter((claim) => claim.provenance === provenance)
    .flatMap((claim) => {
      const value = claim.band.max === undefined ? (claim.band.min ?? 0) - 1 : claim.band.max + 1
      return evaluateClaims({ id: study.name, claims: [claim] }, { [claim.measure]: { value } })
    })
  return { ...run, claims }
}

describe('the output of a study', () => {
  it.each(studies)('$name fits 80 columns, and its conclusion follows the result', async (study) => {
    const { system, plot, rows, differences } = INTRODUCTIONS[study.name] as Introduction
    const run = await runStudy(study, { size: 'small' })
    const text = printed(study, run)
    for (const part of [study.question, system, 'Every guarantee', ...rows.map(([label]) => `${label} │`)])
      expect(text).toContain(part)
    expect(text).toMatch(/gossip library hearsay.*we checked the following\. \w.* s of real time/)
    expect(text).not.toMatch(/nodes=|Regression guards|We measured/)
    expect(text).toContain(`${run.summary.at(-1)?.slice(-12)} ${plot}`)
    expect(printed(study, run, true)).toMatch(/nodes=.*Guarantees/)

    const broken = printed(study, contradict(study, run, 'guarantee'))
    expect(broken).toContain('This run breaks a guarantee.')
    expect(broken).not.toContain('Every guarantee')

    const contradicted = contradict(study, run, 'unsourced')
    expect(printed(study, contradicted)).not.toMatch(/unsourced|cites no sources|We measured/)
    const differing = printed(study, contradicted, true)
    expect(differing).toMatch(/reproduces 0 of.*An unsourced report claims.*We measured/)
    for (const reason of Object.values(differences)) expect(differing).toContain(reason)
  })
})
