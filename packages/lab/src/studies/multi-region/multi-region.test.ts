import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { DataFolder } from '../data-folder.ts'
import { Random } from '../random.ts'
import { failuresOf, runStudy, type StudyRun } from '../run-study.ts'
import { loadTrace, study, TRACE_LENGTH } from './study.ts'

const options = { size: 'small', data: process.env['HEARSAY_DATA'] } as const

function value({ measurements }: StudyRun, name: string): number {
  return measurements[name]?.value ?? Number.NaN
}

describe('the multi-region study', () => {
  let run: StudyRun
  beforeAll(async () => {
    run = await runStudy(study, options)
  })

  it('keeps its guarantees', () => {
    expect(failuresOf(run)).toEqual([])
  })

  it('finds the stale reads of the variants that have no bound', () => {
    for (const name of ['store', 'topic', 'sketch']) expect(value(run, `${name}-reads-beyond-bound`)).toBeGreaterThan(0)
    expect(value(run, 'sketch-stale-after-healing')).toBeGreaterThan(0)
  })

  it('counts more packets between regions for a topic, whose tree ignores them', () => {
    expect(value(run, 'topic-crossings-per-write')).toBeGreaterThan(value(run, 'cache-crossings-per-write'))
  })

  it('is slower and saves fewer loads with more regions', async () => {
    const wider = await runStudy(study, { ...options, parameters: { regions: 8, compare: 0 } })
    for (const name of ['cache-in-200-ms-of-commit-percent', 'cache-loads-saved-percent'])
      expect(value(wider, name), name).toBeLessThan(value(run, name))
  })

  it('refuses more regions than nodes', async () => {
    await expect(runStudy(study, { ...options, parameters: { regions: 9 } })).rejects.toThrow('at most nodes')
  })
})

describe('loadTrace', () => {
  it('has about the real trace’s hit rate in an LRU cache of 300 entries', () => {
    const lru = new Set<number>()
    let hits = 0
    for (const key of loadTrace(new DataFolder(options.data), new Random(1), TRACE_LENGTH)) {
      if (lru.delete(key)) hits++
      if (lru.add(key).size > 300) lru.delete(lru.values().next().value as number)
    }
    expect(hits / 46_860).toBeCloseTo(1, 1)
  })

  it('names the file and line of a malformed key', () => {
    const directory = mkdtempSync(join(tmpdir(), 'hearsay-trace-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    writeFileSync(join(directory, 'cache-web12.txt'), `1\nx\n${'1\n'.repeat(TRACE_LENGTH)}`)
    expect(() => loadTrace(new DataFolder(directory), new Random(1), 10)).toThrow('cache-web12.txt:2: the key is "x"')
  })
})
