import { expect, it } from 'vitest'
import { describeProgress } from './run-sweep-command.ts'

it('describes the progress, rate and remaining time of a sweep', () => {
  expect(describeProgress({ done: 60, points: 100, resumed: 20 }, 4000)).toEqual(['60 of 100 points, 10/s', 0.6, 4])
  expect(describeProgress({ done: 0, points: 100, resumed: 0 }, 0)).toEqual(['0 of 100 points', 0])
  expect(describeProgress({ done: 0, points: 0, resumed: 0 }, 0)).toEqual(['0 of 0 points', 1])
})
