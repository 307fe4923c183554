import { describe, expect, it } from 'vitest'
import { checkFormulas, checkQueue, checkStateTransitions, checkVersionRules } from './check-swim-vectors.ts'

describe('SWIM compared with recorded memberlist behavior', () => {
  for (const [label, check] of Object.entries({
    'computes the same limits, timeouts and health scores': checkFormulas,
    'sends and drops broadcasts in the same order': checkQueue,
    'has the same table, broadcasts and events after every message': checkStateTransitions,
    'accepts the same protocol versions': checkVersionRules,
  })) {
    it(label, () => {
      const { checked, failures } = check()
      expect(failures).toEqual([])
      expect(checked).toBeGreaterThan(5)
    })
  }
})
