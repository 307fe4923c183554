import { byzantineCheck } from '../../simulation/byzantine/check.ts'
import type { Check } from '../check.ts'

/** Colluding attackers in 32 virtual clusters, of which 4 have 200 nodes. See test/simulation/byzantine/README.md. */
export const check: Check = byzantineCheck('byzantine', 32)
