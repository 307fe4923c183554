import { describe, expect, it } from 'vitest'
import { failuresOf, runStudy } from '../run-study.ts'
import { study } from './study.ts'

const base = await runStudy(study, { size: 'small' })
const changed = await runStudy(study, { size: 'small', parameters: { latencyMs: 80, forecastSum: 1.5, demand: 3 } })
const measured = (run: typeof base, name: string): number => run.measurements[name]?.value as number

describe('flash-sale', () => {
  it('keeps its guarantees', () => {
    expect([...failuresOf(base), ...failuresOf(changed)]).toEqual([])
  })

  it('starts less precisely on longer asymmetric paths', () => {
    expect(measured(changed, 'start-error-max-ms')).toBeGreaterThan(measured(base, 'start-error-max-ms'))
  })

  it('detects that the baseline oversells if the forecast ratios add up to more than 1', () => {
    expect(measured(base, 'sketch-oversold-units')).toBe(0)
    expect(measured(changed, 'sketch-oversold-units')).toBeGreaterThan(0)
  })
})
