import { startTogether } from '../../e2e/startup/start-together.ts'
import type { Check } from '../check.ts'

/** `start-together` with ever fewer workers. */
export const check: Check = startTogether('start-together-down', [16, 8, 4])
