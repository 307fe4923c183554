import { wholeNodeCheck } from '../../simulation/whole-node/check.ts'
import type { Check } from '../check.ts'

/** Default nodes under random faults, judged against the documented guarantees. See test/simulation/whole-node/README.md. */
export const check: Check = wholeNodeCheck('whole-node', 300)
