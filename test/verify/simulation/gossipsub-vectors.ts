import { checkGossipSubVectors } from '../../vectors/check-gossipsub-vectors.ts'
import type { Check } from '../check.ts'

/** The number of case groups in the vector file. */
const KINDS = 6

/** Test vectors recorded from js-libp2p's GossipSub. */
export const check: Check = {
  name: 'gossipsub-vectors',
  title: 'GossipSub messages are encoded, decoded, signed and validated as in js-libp2p',
  run(_size, report) {
    const { compared, failures } = checkGossipSubVectors()
    for (const [kind, count] of compared) report.figure(`${kind}: compared`, count)
    report.expect(compared.size === KINDS, `${compared.size} kinds of cases were compared, not ${KINDS}`)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
