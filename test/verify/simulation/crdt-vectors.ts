import { checkCrdtVectors } from '../../vectors/check-crdt-vectors.ts'
import type { Check } from '../check.ts'

/** Test vectors from riak_dt, dvvset and CockroachDB's hybrid logical clock. */
export const check: Check = {
  name: 'crdt-vectors',
  title: 'CRDTs, version vectors and hybrid logical clocks behave like those of Riak, dvvset and CockroachDB',
  run(_size, report) {
    const { cases, failures } = checkCrdtVectors()
    for (const [kind, count] of cases) report.figure(`${kind}: cases`, count)
    for (const failure of failures) report.expect(false, failure)
    return Promise.resolve()
  },
}
