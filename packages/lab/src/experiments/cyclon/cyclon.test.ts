import { describe, expect, it } from 'vitest'
import { evaluateClaims } from '../evaluate-claims.ts'
import { cyclon } from './cyclon.ts'

const CONTEXT = { seed: 1, scale: 0.01, signal: new AbortController().signal, progress: () => {} }

describe('cyclon experiment', () => {
  it('finds in-degrees more uniform than in a random graph at a small scale', { timeout: 60_000 }, async () => {
    const done: number[] = []
    const measured = await cyclon.run({ ...CONTEXT, progress: (share) => done.push(share) })
    expect(evaluateClaims(cyclon, measured).every(({ measured: { value } }) => Number.isFinite(value))).toBe(true)
    expect(measured['in-degree, s.d.']?.value).toBeLessThan(Math.sqrt(20))
    expect(done.at(-1)).toBe(1)
  })

  it('stops when the signal is aborted', async () => {
    const signal = AbortSignal.abort(new Error('enough'))
    await expect(cyclon.run({ ...CONTEXT, signal })).rejects.toThrow('enough')
  })
})
