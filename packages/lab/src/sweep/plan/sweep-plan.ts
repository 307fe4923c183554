import { withDefaults, type Parameters, type SweepTask } from '../tasks/task.ts'

/** The maximum number of points in a sweep. Split a larger sweep into several files. */
export const MAX_POINTS = 1_000_000

/** The values of one swept parameter. */
export interface Axis {
  readonly name: string
  readonly values: readonly number[]
}

/** A task, together with the grid of parameters and seeds for its runs. */
export interface SweepPlan {
  readonly task: SweepTask
  /** The swept parameters. The last axis varies fastest. */
  readonly axes: readonly Axis[]
  readonly fixed: Parameters
  /** Every grid point runs once per seed. All runs of one grid point come before those of the next. */
  readonly seeds: readonly number[]
}

/** One combination of parameters and seed. */
export interface SweepPoint {
  /** The zero-based position in the plan. */
  readonly index: number
  /** All of the task's parameters, including defaults. */
  readonly parameters: Parameters
  readonly seed: number
}

/** Returns the number of points in a plan. */
export function pointCount({ axes, seeds }: SweepPlan): number {
  return axes.reduce((product, axis) => product * axis.values.length, seeds.length)
}

/** Computes the point at an index. */
export function pointAt({ task, axes, fixed, seeds }: SweepPlan, index: number): SweepPoint {
  const seed = seeds[index % seeds.length] as number
  let rest = Math.floor(index / seeds.length)
  const chosen: Record<string, number> = {}
  for (const { name, values } of axes.toReversed()) {
    chosen[name] = values[rest % values.length] as number
    rest = Math.floor(rest / values.length)
  }
  return { index, parameters: withDefaults(task, { ...fixed, ...chosen }), seed }
}

/** The point indexes from `from` (inclusive) to `to` (exclusive). */
export interface PointRange {
  readonly from: number
  readonly to: number
}

/**
 * Returns a shard's range of points. Ranges are contiguous, so concatenating the shards' result files gives the full
 * result file.
 *
 * @param shard - From 1 to `shards`.
 */
export function shardRange(points: number, shard: number, shards: number): PointRange {
  const edge = (i: number): number => Math.floor((points * i) / shards)
  return { from: edge(shard - 1), to: edge(shard) }
}
