import { failuresOf, runStudy } from '../../studies/run-study.ts'
import type { Study } from '../../studies/study.ts'
import type { SweepTask } from './task.ts'

/** Returns the task that runs a case study in virtual time. The task returns every measurement of the study. */
export function studyTask(study: Study): SweepTask {
  const realData = { default: 0, min: 0, max: 1, integer: true, description: '1 reads the folder in HEARSAY_DATA' }
  return {
    name: study.name,
    description: `case study: ${study.title}`,
    parameters: { ...study.parameters, realData },
    results: {
      failedClaims: 'the number of claims that failed',
      ...Object.fromEntries(study.claims.map(({ measure, text }) => [measure, text])),
    },
    async run({ realData: usesData, ...parameters }, seed) {
      const data = usesData === 1 ? process.env['HEARSAY_DATA'] : undefined
      if (usesData === 1 && !data) throw new Error('realData is 1, so HEARSAY_DATA must name the folder of real data')
      const run = await runStudy(study, { parameters, seed, data })
      const values = Object.entries(run.measurements).map(([name, { value }]) => [name, value] as const)
      return { failedClaims: failuresOf(run).length, ...Object.fromEntries(values) }
    },
  }
}
