import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { inProject } from '../support/project.ts'
import { CollectingReport, figureLines } from './report.ts'
import { SHARDS } from './shards.ts'
import { listChecks, loadCheck } from './suites.ts'

describe('the checks', () => {
  it('have unique kebab-case names', () => {
    const names = [...listChecks().map((check) => check.name), ...Object.keys(SHARDS)]
    expect(new Set(names).size).toBe(names.length)
    expect(names.filter((name) => !/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/.test(name))).toEqual([])
  })

  it('each run in exactly one job of the nightly workflow', () => {
    const [, jobs = ''] =
      /shard:\s+\[([^\]]+)\]/.exec(readFileSync(inProject('.github/workflows/nightly.yml'), 'utf8')) ?? []
    const names = jobs.match(/[a-z-]+/g)?.flatMap((job) => SHARDS[job]?.checks ?? job)
    expect(names?.toSorted()).toEqual(
      listChecks()
        .map(({ name }) => name)
        .toSorted(),
    )
  })

  it('can be loaded even if they only run nightly', async () => {
    const nightly = listChecks().filter(({ suite }) => suite === 'nightly')
    expect((await Promise.all(nightly.map(loadCheck))).map(({ name }) => name)).toContain('scale')
  })
})

describe('a report', () => {
  it('aligns its figures', () => {
    const report = new CollectingReport()
    report.figure('members', 5)
    report.figure('median detection', 1234.56, 'ms')
    expect(figureLines(report.figures)).toEqual(['members                5', 'median detection  1234.6 ms'])
  })

  it('fails on a missed speed target, unless targets are only reported', () => {
    onTestFinished(() => void vi.unstubAllEnvs())
    const missWith = (mode: string): CollectingReport => {
      vi.stubEnv('HEARSAY_TARGETS', mode)
      const report = new CollectingReport()
      report.target(true, 'fast')
      report.target(false, 'slow')
      report.expect(false, 'lost')
      return report
    }
    expect(missWith('')).toMatchObject({ failures: ['slow', 'lost'], warnings: [] })
    expect(missWith('report')).toMatchObject({ failures: ['lost'], warnings: ['slow'] })
  })

  it('does not pass with a failed expectation', () => {
    const report = new CollectingReport()
    report.expect(true, 'passes')
    expect(report.passed).toBe(true)
    report.expect(false, 'fails')
    expect(report.passed).toBe(false)
    expect(report.failures).toEqual(['fails'])
  })
})
