import { checkMaelstromVectors } from '../../vectors/check-maelstrom-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 5

/** Test vectors from Maelstrom's documentation. */
export const check: Check = {
  name: 'maelstrom-vectors',
  title: 'responses and error codes match Maelstrom’s documentation; unsupported workloads are rejected',
  run(_size, report) {
    const { checked, unsupported, failures } = checkMaelstromVectors()
    for (const [kind, count] of checked) report.figure(`${kind}: cases`, count)
    report.figure('… for unsupported workloads', unsupported)
    report.expect(checked.size === KINDS, `${checked.size} kinds of cases were checked, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
