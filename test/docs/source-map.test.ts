import { describe, expect, it } from 'vitest'
import { experiments } from '../../packages/lab/src/experiments/index.ts'
import { studies } from '../../packages/lab/src/studies/index.ts'
import { rows } from './source-map.ts'
import { REQUIRED_FUNCTIONS } from './source-map-functions.ts'

/** Returns the duration that the lab announces for a command, in seconds, or 0 if it runs no study or experiment. */
function announcedSeconds(command: string): number {
  const [, kind, , ...args] = command.split(' ')
  if (kind === 'study') return studies.find(({ name }) => name === args[0])?.seconds ?? Number.NaN
  const scale = Number(/ --scale (\S+)/.exec(command)?.[1] ?? 1)
  return experiments.reduce((sum, { id, seconds }) => sum + (args.includes(id) ? seconds * scale : 0), 0)
}

describe('the table of commands in docs/lab.md', () => {
  it('has one row for every algorithm, system and scenario', () => {
    expect(rows.map(({ subject }) => subject)).toEqual(Object.keys(REQUIRED_FUNCTIONS))
  })

  it('names every study, and only studies that exist', () => {
    const named = rows.flatMap(({ command }) => / study run (\S+)/.exec(command)?.[1] ?? [])
    expect(new Set(named)).toEqual(new Set(studies.map(({ name }) => name)))
  })

  it('gives durations within a factor of two of those that the lab announces', () => {
    const differing = rows.filter(({ command, duration }) => {
      const ratio = (Number.parseInt(duration, 10) * (duration.endsWith(' min') ? 60 : 1)) / announcedSeconds(command)
      return / (?:study|experiment) run /.test(command) && !(ratio >= 0.5 && ratio <= 2)
    })
    expect(differing).toEqual([])
  })
})
