import { describe, expect, it } from 'vitest'

interface Result {
  passed: number
  failed: number
  skipped: number
  failures: string[]
}

type Print = (line: string) => void

/** The stages are untyped JavaScript, because they run before anything is installed. */
interface Stages {
  runStages: (
    stages: { name: string; run: () => Promise<Result> }[],
    options: { stopAtFailure: boolean; print: Print },
  ) => Promise<number>
  runUntilDeadline: (
    tests: { file: string; expectedMs: number }[],
    runFile: (file: string, timeoutMs: number) => Promise<Result | undefined>,
    options: { remainingMs: () => number; concurrency: number; print: Print },
  ) => Promise<Result>
}

const path: string = './stages.mjs'
const { runStages, runUntilDeadline } = (await import(path)) as Stages

const PASSED: Result = { passed: 2, failed: 0, skipped: 1, failures: [] }
const FAILED: Result = { passed: 1, failed: 1, skipped: 0, failures: ['FAILED a test'] }

describe('a run of stages', () => {
  async function run(stopAtFailure: boolean, ...results: (Result | Error)[]): Promise<[number, string[]]> {
    const lines: string[] = []
    const stages = results.map((result, i) => ({
      name: `stage ${i}`,
      run: () => (result instanceof Error ? Promise.reject(result) : Promise.resolve(result)),
    }))
    return [await runStages(stages, { stopAtFailure, print: (line) => lines.push(line) }), lines]
  }

  it('ends with the combined counts', async () => {
    const [code, lines] = await run(true, PASSED, PASSED)
    expect([code, ...lines.slice(-2)]).toEqual([0, 'skipped tests: 2', '4 passed, 0 failed'])
  })

  it('stops at the first failing stage in the gate', async () => {
    const [code, lines] = await run(true, FAILED, PASSED)
    expect([code, ...lines.slice(-3)]).toEqual([1, 'stage 1: not run', 'FAILED a test', '1 passed, 1 failed'])
  })

  it('continues after a failing stage in the full run', async () => {
    const [code, lines] = await run(false, FAILED, PASSED)
    expect([code, ...lines.slice(-2)]).toEqual([1, 'FAILED a test', '3 passed, 1 failed'])
  })

  it('counts a stage that throws as a failure', async () => {
    const [code, lines] = await run(true, new Error('no npm'))
    expect([code, ...lines.slice(-2)]).toEqual([1, 'FAILED stage 0: no npm', '0 passed, 1 failed'])
  })
})

describe('a run until a deadline', () => {
  /** Runs files in virtual time. Each file has its expected duration, its real duration and its result. */
  async function run(budgetMs: number, files: Record<string, [number, number, Result]>): Promise<object> {
    let leftMs = budgetMs
    const started: string[] = []
    const lines: string[] = []
    const runFile = (file: string, timeoutMs: number): Promise<Result | undefined> => {
      const [, realMs = 0, result] = files[file] ?? []
      started.push(file)
      leftMs -= realMs
      return Promise.resolve(realMs > timeoutMs ? undefined : result)
    }
    const tests = Object.entries(files).map(([file, [expectedMs]]) => ({ file, expectedMs }))
    const options = { remainingMs: () => leftMs, concurrency: 1, print: (line: string) => lines.push(line) }
    return { ...(await runUntilDeadline(tests, runFile, options)), started, lastLine: lines.at(-1) }
  }

  it('passes over a file that cannot finish, and runs a shorter one', async () => {
    const result = await run(10, { a: [5, 5, PASSED], b: [6, 6, PASSED], c: [4, 4, PASSED] })
    expect(result).toMatchObject({ started: ['a', 'c'], passed: 4, failed: 0, finishedFiles: 2 })
  })

  it('names a file that is cut off, and does not count it', async () => {
    const result = await run(10, { a: [1, 1, PASSED], b: [1, 99, FAILED], c: [1, 1, PASSED] })
    expect(result).toMatchObject({ started: ['a', 'b'], passed: 2, failed: 0, finishedFiles: 1 })
    expect(result).toMatchObject({ lastLine: 'not run, because the deadline cut it off: b' })
  })

  it('starts nothing and does not fail if the earlier stages have used up the time', async () => {
    expect(await run(-1, { a: [1, 1, FAILED] })).toMatchObject({ started: [], passed: 0, failed: 0 })
  })

  it('starts no more files after a failure', async () => {
    const result = await run(10, { a: [1, 1, FAILED], b: [1, 1, PASSED] })
    expect(result).toMatchObject({ started: ['a'], failed: 1, failures: ['FAILED a test'] })
  })
})
