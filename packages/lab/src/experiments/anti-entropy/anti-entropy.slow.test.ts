import { expect, it } from 'vitest'
import { evaluateClaims } from '../evaluate-claims.ts'
import { antiEntropy } from './anti-entropy.ts'

it('runs at a small scale, where every claim already passes', {
  timeout: 120_000,
}, async () => {
  const context = { seed: 5, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
  const evaluated = evaluateClaims(antiEntropy, await antiEntropy.run(context))
  expect(evaluated.filter(({ verdict }) => verdict !== 'passes')).toEqual([])
})
