import { wholeNodeCheck } from '../../simulation/whole-node/check.ts'
import type { Check } from '../check.ts'

/** The `whole-node` check with 10,000 seeds. */
export const check: Check = wholeNodeCheck('whole-node-long', 10_000)
