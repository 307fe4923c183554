import { expect, it } from 'vitest'
import { judge } from '../judge.ts'
import { deathCertificates } from './death-certificates.ts'

it('the experiment runs in its small form, and all that it claims holds there already', {
  timeout: 120_000,
}, async () => {
  const context = { seed: 5, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
  const judged = judge(deathCertificates, await deathCertificates.run(context))
  expect(judged.filter(({ verdict }) => verdict !== 'holds')).toEqual([])
})
