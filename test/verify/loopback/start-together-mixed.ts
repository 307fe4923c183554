import { startTogether } from '../../e2e/startup/start-together.ts'
import type { Check } from '../check.ts'

/** `start-together`, beginning with 8 workers. */
export const check: Check = startTogether('start-together-mixed', [8, 16, 4])
