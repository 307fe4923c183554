import { byzantineCheck } from '../../simulation/byzantine/check.ts'
import { LAST_SMALL_SEED } from '../../simulation/byzantine/run.ts'
import type { Check } from '../check.ts'

/** The `byzantine` check with 100 clusters of 200 nodes. */
export const check: Check = byzantineCheck('byzantine-long', LAST_SMALL_SEED + 100)
