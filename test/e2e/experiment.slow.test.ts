import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { HEARSAY_LAB } from '../support/project.ts'
import { type ProgramResult, runProgram } from '../support/run-program.ts'
import { waitUntil } from '../support/wait-until.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-experiment-'))
const SMALL = '--scale 0.02 --seed 1'

function hearsay(args: string): Promise<ProgramResult> {
  return runProgram(process.execPath, [HEARSAY_LAB, ...args.split(' ')])
}

afterAll(() => {
  rmSync(folder, { recursive: true })
})

describe('hearsay-lab experiment', () => {
  it('lists the experiments as text and as JSON', async () => {
    const { code, stdout } = await hearsay('experiment list')
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^pull-survival\t0\t4\t0\tPull squares/m)])
    const { experiments } = JSON.parse((await hearsay('experiment list --json')).stdout) as {
      experiments: { id: string }[]
    }
    expect(experiments.map(({ id }) => id)).toContain('pull-survival')
  })

  it('gives the same results for the same seed, and writes a report', async () => {
    const ends: { results: { claims: { measured: { value: number } }[] }[]; report: string }[] = []
    for (const name of ['a', 'b']) {
      const { stdout, stderr } = await hearsay(
        `experiment run pull-survival ${SMALL} --json --report ${join(folder, name)}`,
      )
      expect(stderr).toContain('the accepted ranges assume scale 1')
      ends.push(JSON.parse(stdout) as (typeof ends)[number])
    }
    const claims = ends.map(({ results }) => results[0]?.claims)
    expect(claims[0]).toHaveLength(4)
    expect(claims[1]).toEqual(claims[0])
    expect(readFileSync(ends[0]?.report ?? '', 'utf8')).toContain('pull-squares')
  })

  it('exits with code 1 when a claim fails because the scale is too small', async () => {
    const { code, stdout, stderr } = await hearsay('experiment run pull-survival --scale 0.01 --seed 1')
    expect([code, stdout]).toEqual([1, expect.stringMatching(/^pull-survival\tpull-squares\tfails\t/m)])
    expect(stderr).toContain('at least one claim or experiment failed')
  })

  it('stops immediately when interrupted, and reports it', async () => {
    const reports = join(folder, 'interrupted')
    const args = ['experiment', 'run', 'pull-survival', '--runs', '1000', '--report', reports]
    const run = new TestProcess(process.execPath, [HEARSAY_LAB, ...args])
    try {
      await waitUntil('the run has started', () => existsSync(reports), { seen: () => run.output })
      run.signal('SIGINT')
      await run.closed
      expect([run.child.exitCode, run.output]).toEqual([
        130,
        expect.stringContaining('interrupted; finished experiments: 0'),
      ])
      expect(readFileSync(join(reports, readdirSync(reports)[0] ?? ''), 'utf8')).toContain('was cancelled')
    } finally {
      await run.kill()
    }
  })

  it('shows progress on a terminal, and prints the finished results when interrupted', async () => {
    // The second experiment must be a long one. A short one can finish alongside the first, or between two redraws.
    const inner = `stty cols 100; echo "pid $$"; exec ${process.execPath} ${HEARSAY_LAB} experiment run`
    const run = new TestProcess('script', [
      '-qec',
      `${inner} infect-and-die hyparview --scale 0.3 --runs 5`,
      '/dev/null',
    ])
    try {
      await waitUntil('the second experiment has started', () => run.output.includes('[2/2] hyparview'), {
        seen: () => run.output,
      })
      process.kill(Number(/pid (\d+)/.exec(run.output)?.[1]), 'SIGINT')
      await run.closed
      expect(run.child.exitCode).toBe(130)
      expect(run.output).toContain('━')
      expect(run.output).toContain('Runs that reach every node')
      expect(run.output).toContain('interrupted; finished experiments: 1')
    } finally {
      await run.kill()
    }
  })

  const usageErrors: [args: string, pattern: RegExp][] = [
    ['experiment run pull-survial', /unknown experiment "pull-survial"; did you mean "pull-survival"\?/],
    ['experiment run', /specify experiment ids or --all/],
    ['experiment run --all --scale 2', /above 0 and at most 1/],
    ['experiment run --all --seed -1', /whole number from 0/],
    ['experiment lst', /Did you mean list\?/],
    [`experiment run pull-survival ${SMALL} --report ${HEARSAY_LAB}/x`, /--report .*cannot create the directory/],
  ]
  for (const [args, message] of usageErrors) {
    it(`exits with code 2 on a usage error: ${message.source}`, async () => {
      const end = await hearsay(args)
      expect([end.code, end.stdout, end.stderr]).toEqual([2, '', expect.stringMatching(message)])
    })
  }
})

describe('a slow run of hearsay-lab', () => {
  it.for([
    ['experiment run lifeguard', /takes about 10 min on one core/],
    ['experiment run lifeguard --scale 0.2 --runs 2', /takes about 4 min on one core/],
    ['study run byzantine', /takes about \d+ s on one core/],
    ['study run cassandra --full', /can take many minutes/],
  ] as const)('says so when it starts: %s', async ([args, notice]) => {
    const run = new TestProcess(process.execPath, [HEARSAY_LAB, ...args.split(' ')])
    try {
      await waitUntil('it has printed a line', () => run.output.includes('\n'))
      expect(run.output).toMatch(notice)
    } finally {
      await run.kill()
    }
  })
})

describe('hearsay-lab claims', () => {
  it('prints one section of the ledger, or all of it', async () => {
    const { code, stdout } = await hearsay('claims --section A2')
    expect(code).toBe(0)
    expect(stdout).toMatch(/^A2-310\t310\tdubious\tsimulation\t/m)
    expect(stdout).not.toMatch(/^A1-/m)
    expect((await hearsay('claims')).stdout).toMatch(/^A1-60a\t60\twrong\t/m)
  })

  it('recomputes the claims that have a check', async () => {
    const { code, stdout } = await hearsay('claims --section A9 --check --json')
    const { schema, entries } = JSON.parse(stdout) as {
      schema: number
      entries: { id: string; run?: { verdict: string } }[]
    }
    expect([code, schema]).toEqual([0, 1])
    expect(entries.find(({ id }) => id === 'A9-1184')?.run?.verdict).toBe('dubious')
  })
})
