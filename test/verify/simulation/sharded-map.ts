import { mapCheck } from '../../features/sharded-map/check.ts'
import type { Check } from '../check.ts'

/** Sharded maps under random faults, in virtual time. See test/features/sharded-map/README.md. */
export const check: Check = mapCheck('sharded-map', 200)
