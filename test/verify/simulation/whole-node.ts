import { wholeNodeCheck } from '../../whole-node/check.ts'
import type { Check } from '../check.ts'

/** Default nodes under random faults, judged against the documented guarantees. See test/whole-node/README.md. */
export const check: Check = wholeNodeCheck('whole-node', 300)
