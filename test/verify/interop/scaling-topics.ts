import type { Check } from '../check.ts'
import { scalingCheck } from '../scaling-check.ts'

export const check: Check = scalingCheck('topics')
