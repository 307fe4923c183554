import { type PointRange, pointCount, type SweepPlan } from '../plan/sweep-plan.ts'
import type { Backend } from './backend.ts'
import { OrderedRun } from './ordered-run.ts'
import { ResultFile } from './result-file.ts'
import { ThreadBackend } from './thread-backend.ts'

/** The progress of a sweep. */
export interface SweepProgress {
  /** The number of points in the result file. */
  readonly done: number
  readonly points: number
  /** The number of points that were already in the file before this run. */
  readonly resumed: number
}

/** Options of {@link runSweep}. */
export interface RunSweepOptions {
  /** The path of the result file. If the file already contains results, the sweep resumes where it stopped. */
  readonly resultFile: string
  /** The number of threads. Defaults to one per CPU core. */
  readonly workers?: number
  /** A backend to use instead of local threads. The caller must close it. */
  readonly backend?: Backend
  /** The points to measure. Defaults to all. */
  readonly range?: PointRange
  /** Whether to discard existing results. */
  readonly fresh?: boolean
  /** Stops the run early. The run can be resumed later. */
  readonly signal?: AbortSignal
  /** Called at the start and after every write. */
  readonly onProgress?: (progress: SweepProgress) => void
}

/**
 * Measures every point of a plan. The result file is byte-identical for any number of workers, even if the sweep was
 * interrupted.
 *
 * @returns The final progress. If the signal aborted, some points may be unfinished.
 * @throws SweepError if the file is locked or belongs to another sweep; Error if a point fails. If the signal aborts
 *   before this call has locked the file, the call throws the signal's reason and leaves the file unchanged.
 */
export async function runSweep(plan: SweepPlan, options: RunSweepOptions): Promise<SweepProgress> {
  const range = options.range ?? { from: 0, to: pointCount(plan) }
  const file = await ResultFile.open(options.resultFile, plan, range, options)
  try {
    return await measureRest(plan, range, file, options)
  } finally {
    await file.close()
  }
}

async function measureRest(
  plan: SweepPlan,
  range: PointRange,
  file: ResultFile,
  options: RunSweepOptions,
): Promise<SweepProgress> {
  let progress = { done: file.points, points: range.to - range.from, resumed: file.points }
  options.onProgress?.(progress)
  if (progress.done === progress.points) return progress
  const backend = options.backend ?? new ThreadBackend(options.workers)
  const write = (lines: string, points: number): void => {
    file.append(lines)
    progress = { ...progress, done: progress.done + points }
    options.onProgress?.(progress)
  }
  const signal = options.signal ?? new AbortController().signal
  try {
    await new OrderedRun(plan, { from: range.from + file.points, to: range.to }, { backend, signal, write }).run()
  } finally {
    if (options.backend === undefined) await backend.close()
  }
  return progress
}
