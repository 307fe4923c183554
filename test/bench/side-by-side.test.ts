import { expect, test } from 'vitest'
import type { Part } from '../../bench/all/bench.ts'
import { runSideBySide } from '../../bench/all/side-by-side.ts'

const OPTIONS = { seed: 1, rounds: 1, onRow: (): void => {} }

/** A part with two rows, which logs its steps. A cost of 0 is a wrong result. */
function partOf(build: string, cost: number, log: string[]): Part {
  return async (bench) => {
    using _ = { [Symbol.dispose]: (): void => void log.push(`${build} ends`) }
    for (const name of ['map: delete', 'map: entries'])
      await bench.compare({ name, via: 'library', size: 1, of: 'keys' }, async () => {
        if (cost === 0) throw new Error('a wrong result')
        log.push(build)
        return cost
      })
  }
}

test('two builds take turns, and a row gets the target for that commit', async () => {
  const log: string[] = []
  const rows = await runSideBySide(partOf('new', 1, log), { commit: 'f05d7a8c', part: partOf('old', 4, log) }, OPTIONS)
  expect(rows).toMatchObject([
    { rival: 'f05d7a8c', ratio: 0.25, target: 0.5 },
    { rival: 'f05d7a8c', ratio: 0.25, target: 1 },
  ])
  expect(log.join(', ')).toBe(`${'new, old, '.repeat(4)}new ends, old ends`)
})

test('a wrong result ends both builds', async () => {
  const log: string[] = []
  const run = runSideBySide(partOf('new', 0, log), { commit: 'abc', part: partOf('old', 4, log) }, OPTIONS)
  await expect(run).rejects.toThrow('a wrong result')
  expect(log).toEqual(['new ends', 'old ends'])
})
