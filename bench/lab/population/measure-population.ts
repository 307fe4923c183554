import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { spread, type SpreadEngine, type SpreadOptions } from '../../../packages/lab/src/population/index.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { inProject } from '../../../test/support/project.ts'
import { runProgram } from '../../../test/support/run-program.ts'

/** The CPU cost of one run of an engine. */
export interface EngineStats {
  readonly rounds: number
  readonly cpuMs: number
  /** CPU time per node per round, in nanoseconds. */
  readonly nsPerNodeRound: number
}

/** The CPU cost of reference.cpp, compiled in two ways. */
export interface ReferenceStats {
  readonly portable: EngineStats
  /** Compiled with `-march=native`. */
  readonly native: EngineStats
}

/** Runs a plan with several seeds and returns the run with the median CPU time per node per round. */
export function measureEngine(plan: SpreadOptions, engine: SpreadEngine, runs: number): EngineStats {
  return medianRun(Array.from({ length: runs }, (_, run) => measureOnce({ ...plan, seed: plan.seed + run }, engine)))
}

function measureOnce(plan: SpreadOptions, engine: SpreadEngine): EngineStats {
  const before = process.cpuUsage()
  const { rounds } = spread(plan, engine)
  const { user, system } = process.cpuUsage(before)
  return toStats(plan.nodes, rounds, (user + system) / 1000)
}

/** Runs push-pull to completion in the C++ reference. Returns undefined if g++ is not installed. */
export async function measureReference(
  nodes: number,
  runs: number,
  signal?: AbortSignal,
): Promise<ReferenceStats | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-reference-'))
  try {
    if (!(await compile(folder, 'portable', [], signal))) return undefined
    if (!(await compile(folder, 'native', ['-march=native'], signal))) return undefined
    const run = (name: string): Promise<EngineStats> => runReference(join(folder, name), nodes, runs, signal)
    return { portable: await run('portable'), native: await run('native') }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function compile(folder: string, name: string, flags: string[], signal?: AbortSignal): Promise<boolean> {
  const args = ['-O3', ...flags, '-o', join(folder, name), inProject('bench/lab/population/reference.cpp')]
  const end = await runProgram('g++', args, { ...(signal === undefined ? {} : { signal }) }).catch(ignoreEnoent)
  if (end === undefined) return false
  if (end.code !== 0) throw new Error(`failed to compile the C++ reference: ${end.stderr}`)
  return true
}

function ignoreEnoent(error: unknown): undefined {
  if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return
  throw error
}

async function runReference(program: string, nodes: number, runs: number, signal?: AbortSignal): Promise<EngineStats> {
  const options = { timeoutMs: 600_000, ...(signal === undefined ? {} : { signal }) }
  const { code, stdout } = await runProgram(program, [String(nodes), String(runs), '1'], options)
  if (code !== 0) throw new Error(`the C++ reference exited with code ${code}`)
  const lines = stdout.trim().split('\n')
  return medianRun(
    lines.map((line) => {
      const [rounds, , , seconds] = line.split(' ').map(Number)
      return toStats(nodes, rounds as number, 1000 * (seconds as number))
    }),
  )
}

function toStats(nodes: number, rounds: number, cpuMs: number): EngineStats {
  return { rounds, cpuMs, nsPerNodeRound: (1e6 * cpuMs) / (nodes * rounds) }
}

function medianRun(figures: readonly EngineStats[]): EngineStats {
  const median = quantile(
    figures.map(({ nsPerNodeRound }) => nsPerNodeRound),
    0.5,
  )
  return figures.find(({ nsPerNodeRound }) => Object.is(nsPerNodeRound, median)) as EngineStats
}
