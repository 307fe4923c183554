import { ledger } from '../../../packages/lab/src/experiments/claims/ledger.ts'
import type { Check } from '../check.ts'

const SEEDS = { small: [1], full: [1, 2, 3] }

/** Recomputes the verdicts of the claims ledger. */
export const check: Check = {
  name: 'ledger',
  title: 'every computable claim of the ledger gets the verdict that the ledger records',
  async run(size, report) {
    const computable = ledger.filter(({ run }) => run !== undefined)
    report.figure('computable claims', computable.length)
    for (const seed of SEEDS[size]) {
      report.progress(`seed ${seed}`)
      for (const { id, run, verdict } of computable) {
        const computed = run?.run(seed).verdict
        report.expect(computed === verdict, `${id} is "${verdict}" in the ledger, but "${computed}" with seed ${seed}`)
      }
    }
  },
}
