import { describe, expect, it } from 'vitest'
import { failuresOf, runStudy, type StudyRun } from '../run-study.ts'
import { study } from './study.ts'

const small = await runStudy(study, { size: 'small' })
const measured = (run: StudyRun, name: string): number => run.measurements[name]?.value ?? Number.NaN

describe('the messaging study', () => {
  it('delivers or reports every message although servers crash', () => {
    expect(failuresOf(small)).toEqual([])
    expect(measured(small, 'delivered-messages')).toBeGreaterThan(30)
    expect(measured(small, 'redelivered-messages')).toBeGreaterThan(0)
  })

  it('accepts messages sooner with more capacity, and reaches more phones at once with better coverage', async () => {
    const better = await runStudy(study, { size: 'small', parameters: { headroom: 20, coverage: 0.95 } })
    expect(measured(better, 'home-acceptance-p90-ms')).toBeLessThan(measured(small, 'home-acceptance-p90-ms'))
    expect(measured(better, 'first-attempt-share')).toBeGreaterThan(measured(small, 'first-attempt-share'))
  })

  it('finds lost and duplicated messages in the baseline with the same audit', () => {
    expect(measured(small, 'sketch-lost-share')).toBeGreaterThan(0)
    expect(measured(small, 'sketch-duplicated-share')).toBeGreaterThan(0)
  })

  it('refuses a peak with too many messages', async () => {
    const parameters = { nodes: 3, rate: 1000, peakMs: 14_000 }
    await expect(runStudy(study, { parameters })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})
