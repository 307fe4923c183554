import { checkNegentropyVectors } from '../../vectors/check-negentropy-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 3

/** Test vectors from the reference implementations of Negentropy. */
export const check: Check = {
  name: 'negentropy-vectors',
  title:
    'range-based reconciliation sends the same bytes as Negentropy’s reference implementations, and rejects the same input',
  run(_size, report) {
    const { cases, messages, failures } = checkNegentropyVectors()
    for (const [kind, count] of cases) report.figure(`${kind}: cases`, count)
    report.figure('messages compared', messages)
    report.expect(cases.size === KINDS, `${cases.size} kinds of cases were compared, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
