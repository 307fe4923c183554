import type { Check } from '../check.ts'
import { experimentsCheck } from '../experiments-check.ts'

export const check: Check = experimentsCheck('experiments-epidemics', 'epidemics and rumors')
