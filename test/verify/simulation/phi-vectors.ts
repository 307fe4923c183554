import { checkPhiVectors } from '../../vectors/check-phi-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 8

/** Test vectors from the unit tests of Pekko's and Cassandra's accrual failure detectors. */
export const check: Check = {
  name: 'phi-vectors',
  title:
    'the accrual failure detectors match Pekko’s and Cassandra’s test expectations, and the three models are exact',
  run(_size, report) {
    const { compared, failures } = checkPhiVectors()
    for (const [kind, count] of compared) report.figure(`${kind}: compared`, count)
    report.expect(compared.size === KINDS, `${compared.size} kinds of cases were compared, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
