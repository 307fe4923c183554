import type { SweepPoint } from '../plan/sweep-plan.ts'
import type { Results, SweepTask } from '../tasks/task.ts'

/** Formats the result line of a sweep point. The line includes everything needed to reproduce the result. */
export function resultLine(task: SweepTask, point: SweepPoint, results: Results): string {
  return `${linePrefix(task, point)}${JSON.stringify(results)}}\n`
}

/**
 * Returns the start of a point's line in the result file, up to the results. This prefix identifies the sweep that
 * wrote the file.
 */
export function linePrefix({ name }: SweepTask, { index, seed, parameters }: SweepPoint): string {
  const known = JSON.stringify({ point: index, task: name, seed, parameters })
  return `${known.slice(0, -1)},"results":`
}
