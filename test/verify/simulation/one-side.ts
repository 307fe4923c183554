import { pathToFileURL } from 'node:url'
import { WorkerPool } from '../../../packages/lab/src/workers/worker-pool.ts'
import { SCENARIOS } from '../../features/one-side/scenarios.ts'
import { builtScript } from '../../support/project.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check } from '../check.ts'

/** The step between the scenarios that run. */
const STEPS = { small: 8, full: 1 } as const

/** Plays the scenarios of `test/features/one-side`. `HEARSAY_SCENARIO` selects those whose title contains its text. */
export const check: Check = {
  name: 'one-side',
  title: 'with the default settings, at most one side serves a key, and that side has every acknowledged write',
  async run(size, report, signal) {
    const selection = process.env['HEARSAY_SCENARIO']
    const seed = replayedSeed() ?? 1
    const names = SCENARIOS.flatMap(([name], i) =>
      i % STEPS[size] === 0 && name.includes(selection ?? '') ? name : [],
    )
    const script = pathToFileURL(builtScript('test/features/one-side/scenario-worker.js'))
    await using pool = new WorkerPool<[string, number], number | string>(script, { signal })
    const play = async (name: string): Promise<number> => {
      const result = await pool.run([name, seed])
      const replay = `HEARSAY_SEED=${seed} HEARSAY_SCENARIO='${name}' npm run verify -- one-side`
      report.expect(typeof result === 'number', `${name}: ${result}\n  replay: ${replay}`)
      return typeof result === 'number' ? result : 0
    }
    const answers = await Promise.all(names.map(play))
    report.expect(names.length > 0, `no scenario matches "${selection}"`)
    report.figure('scenarios in virtual time', names.length)
    report.figure(
      'checked answers',
      answers.reduce((sum, count) => sum + count, 0),
    )
  },
}
