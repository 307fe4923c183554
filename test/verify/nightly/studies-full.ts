import { runStudies } from '../../support/studies.ts'
import type { Check } from '../check.ts'

/** The other studies take too long at this size for the nightly run. Run one with `hearsay-lab study run NAME --full`. */
const STUDIES = ['cassandra', 'swim-at-scale']

export const check: Check = {
  name: 'studies-full',
  title: 'the two case studies of failure detection keep their guarantees at their largest scale',
  async run(_size, report, signal) {
    const jobs = STUDIES.map((name) => ({ name, flags: ['--full'], usesData: true }))
    await runStudies(jobs, 1, report, signal)
  },
}
