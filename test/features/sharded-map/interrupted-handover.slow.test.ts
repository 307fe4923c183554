import { expect, it } from 'vitest'
import { instrumented } from './instruments.ts'
import { interruptHandover } from './interrupted-handover.ts'

it('a map waits for a member that was cut off during a handover, and loses no key', async () => {
  const [failure, states] = await instrumented(1, interruptHandover)
  expect(failure).toBeUndefined()
  expect(states).toEqual(
    expect.arrayContaining(
      ['fetching → unavailable', 'unavailable → fetching', 'unavailable → backup'].map((step) => `shard: ${step}`),
    ),
  )
})
