import { startTogether } from '../../e2e/startup/start-together.ts'
import type { Check } from '../check.ts'

// regression: workers-that-start-together-never-become-ready
// regression: a-worker-never-recovers-from-a-lock-race
/** `start-together-down` and `start-together-mixed` have the other starts, so that each check takes a few minutes. */
export const check: Check = startTogether('start-together', [4, 8, 16])
