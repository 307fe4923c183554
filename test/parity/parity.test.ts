import { expect, test } from 'vitest'
import { loadParities } from './all.ts'
import { firstMismatch } from './parity.ts'

const parities = (await loadParities()).filter(({ needsRedis }) => !needsRedis)

test.for(parities)('$name gives the same results', async (parity) => {
  const steps = await parity.run(1, '')
  expect(steps.length).toBeGreaterThan(0)
  expect(firstMismatch(steps)).toBeUndefined()
})
