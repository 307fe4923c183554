import { checkProcesses } from '../../features/one-side/processes.ts'
import { SCENARIOS } from '../../features/one-side/scenarios.ts'
import { runScenario } from '../../features/one-side/trial.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check } from '../check.ts'

/** The numbers of workers on each machine, and the step between the scenarios that run. */
const SIZES = { small: { layouts: [2], step: 8 }, full: { layouts: [1, 2, 3], step: 1 } } as const

/** Plays the scenarios of `test/features/one-side`. `HEARSAY_SCENARIO` selects those whose title contains its text. */
export const check: Check = {
  name: 'one-side',
  title: 'with the default settings, at most one side serves a key, and that side has every acknowledged write',
  smallTimeoutMs: 600_000,
  async run(size, report, signal) {
    const selection = process.env['HEARSAY_SCENARIO']
    const seed = replayedSeed() ?? 1
    const { layouts, step } = SIZES[size]
    let runs = 0
    let answers = 0
    for (const [name, scenario] of SCENARIOS.filter((_, i) => i % step === 0)) {
      for (const workers of layouts) {
        const title = `${name} (${workers} per machine)`
        if (!title.includes(selection ?? '')) continue
        signal.throwIfAborted()
        report.progress(title)
        runs++
        answers += await runScenario(scenario, seed, workers).catch((error: unknown) => {
          const replay = `HEARSAY_SEED=${seed} HEARSAY_SCENARIO='${title}' npm run verify -- one-side`
          report.expect(false, `${title}: ${String(error)}\n  replay: ${replay}`)
          return 0
        })
      }
    }
    report.expect(runs > 0, `no scenario matches "${selection}"`)
    report.figure('scenarios in virtual time', runs)
    report.figure('checked answers', answers)
    if (selection === undefined) await checkProcesses(report, size, signal)
  },
}
