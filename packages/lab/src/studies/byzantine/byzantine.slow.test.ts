import { describe, expect, it } from 'vitest'
import { failuresOf, runStudy } from '../run-study.ts'
import { study } from './study.ts'

describe('byzantine', () => {
  const frequent = runStudy(study, { size: 'small' })

  it('quarantines frequent liars and no honest member', async () => {
    const run = await frequent
    expect(failuresOf(run)).toEqual([])
    expect(run.measurements).toMatchObject({
      'conflict-quarantined-share': { value: 1 },
      'forgery-quarantined-share': { value: 1 },
      'points-forgery-quarantined-share': { value: 1 },
    })
  })

  it('reports the lie rates at which the point system is faster', async () => {
    const { summary, figures } = await frequent
    expect(summary).toContainEqual(
      expect.stringMatching(/Against forgeries, the point system did as well or better at every rate\.$/),
    )
    expect(summary).toContainEqual(expect.stringMatching(/Against double spends, hearsay did better at every rate\./))
    const secondsAtFullRate = (label: string): number =>
      figures[0]?.series.find((series) => series.label === label)?.points.find(({ x }) => x === 100)?.value ??
      Number.NaN
    expect(secondsAtFullRate('Forgeries, point system')).toBeLessThan(secondsAtFullRate('Forgeries, hearsay'))
  })

  it('counts the lie rates at which the point system wins, right after the result at the main rate', async () => {
    const { summary, measurements } = await frequent
    const wins = measurements['points-forgery-better-rates']?.value
    expect(wins).toBeGreaterThan(0)
    expect(summary[0]).toMatch(/^At the main lie rate of 50%/)
    expect(summary[1]).toContain(`beat hearsay at ${wins} of the 9 rates against forgeries, and at 0 of the 9 rates`)
  })

  it('misses a rare forger, but unlike the point system, not a rare double spender', async () => {
    await frequent
    const run = await runStudy(study, { size: 'small', parameters: { lieRate: 0.1 } })
    expect(failuresOf(run)).toEqual([])
    expect(run.measurements).toMatchObject({
      'conflict-quarantined-share': { value: 1 },
      'forgery-quarantined-share': { value: 0 },
      'points-conflict-missed-pairs': { value: 1 },
    })
  })
})
