import { describe, expect, it } from 'vitest'
import { replayedSeed } from '../../support/seed.ts'
import { SCENARIOS } from './scenarios.ts'
import { runScenario } from './trial.ts'

describe('with the default settings, and one worker per machine', () => {
  it.each(SCENARIOS)('%s', async (_, scenario) => {
    expect(await runScenario(scenario, replayedSeed() ?? 1, 1)).toBeGreaterThan(0)
  })
})
