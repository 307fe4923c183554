import { studies } from '../../studies/index.ts'
import { spreadTask } from './spread.ts'
import { studyTask } from './study.ts'
import { swimDetectionTask } from './swim-detection.ts'
import type { SweepTask } from './task.ts'

/** All tasks, in display order. */
export const tasks: readonly SweepTask[] = [swimDetectionTask, spreadTask, ...studies.map(studyTask)]

/** Returns the task with the given name. */
export function findTask(name: string): SweepTask | undefined {
  return tasks.find((task) => task.name === name)
}
