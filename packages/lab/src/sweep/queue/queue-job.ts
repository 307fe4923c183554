import * as v from 'valibot'
import { SweepError } from '../plan/sweep-error.ts'
import type { SweepPoint } from '../plan/sweep-plan.ts'
import { MAX_BATCH_POINTS } from '../run/batch-sizer.ts'
import type { BatchResult } from '../run/backend.ts'
import { findTask } from '../tasks/index.ts'
import { validateValue, type SweepTask } from '../tasks/task.ts'

/** A job in the queue: a batch of points for one task. */
export interface QueueJob {
  /** The hearsay version, which is recorded because another version may produce different results. */
  readonly version: string
  readonly task: string
  readonly points: readonly SweepPoint[]
}

/** The keys that Valibot's `v.record` silently drops. No task uses them as parameter or result names. */
const RESERVED_NAMES = ['__proto__', 'constructor', 'prototype']

/**
 * Returns the schema of an object that maps names to values. The schema rejects reserved names instead of dropping
 * them.
 */
function namedValues<T>(value: v.GenericSchema<T>): v.GenericSchema<unknown, Record<string, T>> {
  return v.pipe(
    v.unknown(),
    v.check(
      (input) => !RESERVED_NAMES.some((name) => Object.hasOwn(input ?? {}, name)),
      `these names are reserved: ${RESERVED_NAMES.join(', ')}`,
    ),
    v.record(v.string(), value),
  )
}

const JOB = v.object({
  version: v.string(),
  task: v.string(),
  points: v.pipe(
    v.array(
      v.object({
        index: v.pipe(v.number(), v.safeInteger()),
        parameters: namedValues(v.number()),
        seed: v.pipe(v.number(), v.safeInteger()),
      }),
    ),
    v.maxLength(MAX_BATCH_POINTS),
  ),
})

const MEASURED = v.object({
  results: v.pipe(v.array(namedValues(v.nullable(v.number()))), v.maxLength(MAX_BATCH_POINTS)),
  ms: v.pipe(v.number(), v.minValue(0)),
})

/**
 * Validates a job from the queue.
 *
 * @throws Error if it is malformed or from another version.
 */
export function readJob(data: unknown, version: string): { task: SweepTask; points: readonly SweepPoint[] } {
  const job = v.parse(JOB, data)
  if (job.version !== version) {
    throw new Error(`the sweep requires hearsay ${job.version}, but this worker runs ${version}`)
  }
  const task = findTask(job.task)
  if (task === undefined) throw new Error(`unknown task "${job.task}"`)
  for (const { parameters } of job.points) checkParameters(task, parameters)
  return { task, points: job.points }
}

/** Validates a worker's result. @throws Error if it is malformed */
export function readBatchResult(value: unknown): BatchResult {
  return v.parse(MEASURED, value)
}

/** Returns the queue's name in Redis. @throws SweepError for an invalid name */
export function queueName(name: string): string {
  if (/^[a-z0-9][a-z0-9-]{0,62}$/.test(name)) return `hearsay-sweep-${name}`
  throw new SweepError('--name', `"${name}" must consist of at most 63 lowercase letters, digits and hyphens`)
}

function checkParameters(task: SweepTask, parameters: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(parameters)) {
    const spec = Object.hasOwn(task.parameters, name) ? task.parameters[name] : undefined
    const problem = spec === undefined ? 'is not known' : validateValue(value, spec)
    if (problem !== undefined) throw new Error(`${task.name}: ${name} = ${value} ${problem}`)
  }
}
