import { checkRibltVectors } from '../../vectors/check-riblt-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 4
/** The number of symbols decoded to measure one overhead. */
const SYMBOL_BUDGET = { small: 10_000, full: 200_000 }

/** Test vectors and overheads from the reference implementation of rateless IBLTs. */
export const check: Check = {
  name: 'riblt-vectors',
  title: 'coded symbols and their overhead match the reference implementation of rateless IBLTs',
  run(size, report) {
    const { cases, overheads, failures } = checkRibltVectors(SYMBOL_BUDGET[size])
    for (const [kind, count] of cases) report.figure(`${kind}: cases`, count)
    for (const [difference, overhead] of overheads)
      report.figure(`coded symbols per item at a difference of ${difference}`, overhead)
    report.expect(cases.size === KINDS, `${cases.size} kinds of cases were compared, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
