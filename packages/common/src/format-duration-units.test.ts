import { expect, it } from 'vitest'
import { formatDurationUnits } from './format-duration.ts'

it('formats a duration using its two largest units', () => {
  const minute = 60_000
  expect([0, 999, 59_999, 5 * minute + 6000, 245 * minute, 76 * 60 * minute].map(formatDurationUnits)).toEqual([
    '0 s',
    '0 s',
    '59 s',
    '5 min 6 s',
    '4 h 5 min',
    '3 d 4 h',
  ])
})
