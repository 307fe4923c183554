import { checkSipHashVectors } from '../../vectors/check-siphash-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 4

/** The official SipHash-2-4 test vectors, and BIP152's use of SipHash. */
export const check: Check = {
  name: 'siphash-vectors',
  title: 'SipHash-2-4 matches its official vectors; short ids, cmpctblock and getblocktxn indexes match BIP152',
  run(_size, report) {
    const { cases, failures } = checkSipHashVectors()
    for (const [kind, count] of cases) report.figure(`${kind}: cases`, count)
    report.expect(cases.size === KINDS, `${cases.size} kinds of cases were compared, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
